package scenarios

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
)

// Idempotent makes a [Handler] of a function that runs work once for each key, as most idempotency libraries ship it:
//
//	scenarios.Idempotent(func(ctx context.Context, key string, work scenarios.Work) ([]byte, error) {
//		return lib.Do(ctx, key, work.Run)
//	})
//
// A nil error acknowledges the message, so return an error while another call is still at work. The kit checks two things more than
// for a handler:
//   - Keys that stores confuse stay apart. If the wrapper folds keys on purpose, state their format with [IDs].
//   - Each call returns the result of work that has happened, compared as JSON. A call may return no result only if a plain
//     duplicate gets none. So if your wrapper has no results, return nil. Once, the work returns an empty result. The wrapper
//     may refuse that, but if it stores it, the work must not run again.
func Idempotent(do func(ctx context.Context, key string, work Work) ([]byte, error)) Handler {
	return func(ctx context.Context, m Message) error {
		call := handlertest.CallOfWrapper(ctx)
		result, err := do(ctx, m.ID, Work{m, call})
		if err == nil {
			call.Returned(result)
		}
		return err
	}
}

// Work is what the wrapper of [Idempotent] has to run once. Each method has the effect, and returns small JSON. The kit also
// lets it fail, panic and stand still.
type Work struct {
	message Message
	call    handlertest.WrappedCall
}

// Run has an effect outside the store, such as an e-mail.
func (w Work) Run(ctx context.Context) ([]byte, error) { return w.result(w.message.Apply(ctx)) }

// InTx has its effect in the wrapper's transaction, so it counts once that has committed. tx is what [Message].ApplyTx takes: a
// transaction of database/sql, pgx or gorm.
func (w Work) InTx(ctx context.Context, tx any) ([]byte, error) {
	return w.result(w.message.ApplyTx(ctx, tx))
}

func (w Work) result(err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return w.call.Result(), nil
}
