package consume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters/internal/claimtrace"
	"github.com/effectonce/effectonce/model"
)

// Deliver handles one delivery of a message: it claims the message, runs the handler, and marks the message as DONE.
//
//   - ResultApplied: the handler succeeded now, and DONE is recorded. Acknowledge.
//   - ResultDuplicate: the message was already DONE, and the handler did not run. Acknowledge.
//   - ResultBuried: the message is a dead letter, and the handler did not run. Acknowledge. If this delivery buried the
//     message, the error is [ErrBuried].
//   - ResultInFlight: do not acknowledge. There is always an error: [ErrInFlight] if another delivery holds the
//     message, otherwise the error of the handler or the store.
//
// The handler runs in the caller's goroutine, at most once, and its panic is not recovered. Its context is derived from
// ctx. It ends when Deliver returns, or earlier if the heartbeat loses the claim. If the handler fails, the message
// waits for the end of its lease, unless [Options] say otherwise.
//
// If the store is a Fencer, a stale owner cannot complete the message. Otherwise it can.
func (l *Loop) Deliver(ctx context.Context, messageID string, handler func(ctx context.Context, claim Claim) error) (model.Result, error) {
	if handler == nil {
		return invalid("the handler is nil")
	}
	_, result, err := l.deliver(ctx, messageID, work{
		handle: handler,
		finish: func(ctx context.Context, claim Claim, now time.Time) error {
			if l.fencer != nil {
				return l.fencer.CompleteClaim(ctx, claim.Consumer, claim.MessageID, claim.Record, now)
			}
			return l.store.Complete(ctx, claim.Consumer, claim.MessageID, now)
		},
		external: true,
		unfenced: l.fencer == nil,
	})
	return result, err
}

// DeliverResult is [Loop.Deliver] for a handler with a result, such as the reply to a request. The store keeps the
// result with DONE, and every duplicate gets it back. An empty result may come back as nil or as an empty slice. If
// another method completed the message, there is no result.
//
// If the store is not a ResultKeeper, DeliverResult does nothing and returns [errors.ErrUnsupported].
func (l *Loop) DeliverResult(ctx context.Context, messageID string, handler func(ctx context.Context, claim Claim) ([]byte, error)) ([]byte, model.Result, error) {
	if handler == nil {
		result, err := invalid("the handler is nil")
		return nil, result, err
	}
	if l.keeper == nil {
		return nil, model.ResultInFlight, fmt.Errorf("consume: deliver: the store is not a ResultKeeper: %w", errors.ErrUnsupported)
	}
	var kept []byte
	record, result, err := l.deliver(ctx, messageID, work{
		handle: func(ctx context.Context, claim Claim) (err error) {
			kept, err = handler(ctx, claim)
			return err
		},
		finish: func(ctx context.Context, claim Claim, now time.Time) error {
			return l.keeper.CompleteResult(ctx, claim.Consumer, claim.MessageID, claim.Record, now, kept)
		},
		external: true,
	})
	switch {
	case err != nil:
		return nil, result, err
	case result == model.ResultDuplicate:
		return record.Result, result, nil
	}
	return kept, result, nil
}

// DeliverEffect is [Loop.Deliver] for a handler that only computes the effect. The store commits the effect and DONE in
// one transaction. So after an error, [ErrClaimLost] included, there is never an effect without DONE.
//
// If the store is not an EffectCommitter, DeliverEffect does nothing and returns [errors.ErrUnsupported].
func (l *Loop) DeliverEffect(ctx context.Context, messageID string, handler func(ctx context.Context, claim Claim) (model.Effect, error)) (model.Result, error) {
	if handler == nil {
		return invalid("the handler is nil")
	}
	if l.committer == nil {
		return model.ResultInFlight, fmt.Errorf("consume: deliver: the store is not an EffectCommitter: %w", errors.ErrUnsupported)
	}
	var effect model.Effect
	_, result, err := l.deliver(ctx, messageID, work{
		handle: func(ctx context.Context, claim Claim) (err error) {
			effect, err = handler(ctx, claim)
			return err
		},
		finish: func(ctx context.Context, claim Claim, now time.Time) error {
			return l.committer.CommitEffect(ctx, claim.Consumer, claim.MessageID, claim.Record, now, effect)
		},
	})
	return result, err
}

// DeliverCommitted is [Loop.Deliver] for a handler that marks the message as DONE itself, in the transaction of its
// business write. With the Postgres store, use CommitTx for that, and pass the claim and [Claim.Now]. If the handler
// returns nil, the loop assumes that the message is DONE.
//
// Pass the handler's context to CommitTx. The heartbeat then pauses while CommitTx locks the record, because the lock
// keeps other deliveries out. So the transaction may outlast the lease, up to [Options].HoldAtMost. CommitTx wraps
// the error of its function, so apply [Unapplied] to the error that CommitTx returns.
//
// Make the commit the last step of the handler. After it a heartbeat finds the message DONE, and may cancel the
// handler's context.
func (l *Loop) DeliverCommitted(ctx context.Context, messageID string, handler func(ctx context.Context, claim Claim) error) (model.Result, error) {
	if handler == nil {
		return invalid("the handler is nil")
	}
	_, result, err := l.deliver(ctx, messageID, work{handle: handler})
	return result, err
}

// work describes one way to handle and complete a message.
type work struct {
	handle   func(ctx context.Context, claim Claim) error
	finish   func(ctx context.Context, claim Claim, now time.Time) error // marks it as DONE; nil if the handler does that
	external bool                                                        // the effect happens before finish
	unfenced bool                                                        // finish works for a stale owner too
}

func (l *Loop) deliver(ctx context.Context, messageID string, w work) (model.Record, model.Result, error) {
	if messageID == "" {
		result, err := invalid("the message id is empty")
		return model.Record{}, result, err
	}
	l.clock.sync(ctx)
	called := time.Now()
	var report claimtrace.OriginReport
	beginCtx := ctx
	if l.options.BuryAfter > 0 {
		beginCtx = claimtrace.WithOriginReport(ctx, &report)
	}
	record, until, claimed, err := l.begin(beginCtx, messageID, called)
	refusedByStore := errors.Is(err, model.ErrRefused) && l.again == nil // a loop from Again refuses its own misuse
	if refusedByStore && l.options.BuryAfter > 0 {
		result, err := l.buryRefusedID(ctx, messageID, err)
		return model.Record{}, result, err
	}
	if err != nil {
		return model.Record{}, model.ResultInFlight, err
	}
	if !claimed {
		result, err := notClaimed(record)
		return record, result, err
	}
	claim := Claim{Consumer: l.consumer, MessageID: messageID, Record: record, now: l.clock.now}
	if l.attemptsSpent(record.Attempts, report.Origin()) {
		why := fmt.Errorf("claimed %d times and never finished", record.Attempts-1)
		result, err := l.bury(ctx, claim, reason(why), fmt.Errorf("consume: begin: %w", why))
		return record, result, err
	}
	if l.options.Now == nil && !time.Now().Before(until) {
		// The reply to Begin took longer than the lease, so another delivery may hold the message by now. With
		// Options.Now this check is skipped, because the machine's clock says nothing about such a lease.
		return record, model.ResultInFlight, fmt.Errorf("consume: begin: %w: the reply took %v, the lease is %v", ErrClaimLost, time.Since(called), l.options.Lease)
	}
	end, err := l.handle(ctx, claim, until, w.handle)
	if err != nil {
		result, err := l.failed(ctx, claim, end, err)
		return record, result, err
	}
	result, err := l.finish(ctx, claim, end, w)
	return record, result, err
}

// notClaimed turns the record of a refused Begin into a result. Only DONE and DEAD finish a message; in any other state
// it may still need a redelivery.
func notClaimed(record model.Record) (model.Result, error) {
	switch record.State {
	case model.Done:
		return model.ResultDuplicate, nil
	case model.Dead:
		return model.ResultBuried, nil
	}
	return model.ResultInFlight, &InFlightError{Record: record}
}

// handle runs the handler, with a heartbeat if there is one. The handler's context ends with it, so that goroutines
// which the handler left behind do not work on without a claim.
func (l *Loop) handle(ctx context.Context, claim Claim, until time.Time, handler func(context.Context, Claim) error) (end heartbeatEnd, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if l.options.Heartbeat > 0 {
		b := l.beat(ctx, cancel, claim, until)
		defer func() { end = b.stop() }() // also when the handler panics
		ctx = claimtrace.WithLockWatcher(ctx, claimtrace.Claim{Consumer: claim.Consumer, MessageID: claim.MessageID, Token: claim.Record.Token}, b)
	}
	return heartbeatEnd{}, handler(ctx, claim)
}

// failed handles an error of the handler. It buries or releases the message as the options say, and otherwise leaves
// the lease alone. If the claim is lost, it writes nothing.
func (l *Loop) failed(ctx context.Context, claim Claim, end heartbeatEnd, failure error) (model.Result, error) {
	_, untouched := failure.(unapplied) // not errors.As: a wrapped mark belongs to a call inside the handler
	err := fmt.Errorf("consume: handle: %w", failure)
	switch n := l.options.BuryAfter; {
	case end.fenced != nil:
		return model.ResultInFlight, fmt.Errorf("%w: %w", err, claimError("extend", end.fenced))
	case end.over:
		return model.ResultInFlight, fmt.Errorf("%w: %w", err, errLeaseOver)
	case n > 0 && claim.Record.Attempts >= n:
		return l.bury(ctx, claim, reason(failure), err)
	case l.options.RetryIn != nil && untouched:
		if released := l.release(ctx, claim, failure); released != nil {
			err = errors.Join(err, released)
		}
	}
	return model.ResultInFlight, err
}

func (l *Loop) release(ctx context.Context, claim Claim, failure error) error {
	in := max(l.options.RetryIn(claim.Record.Attempts), 0)
	ctx, cancel := l.finishContext(ctx)
	defer cancel()
	now := l.clock.now()
	if err := l.releaser.Release(ctx, claim.Consumer, claim.MessageID, claim.Record, now, now.Add(in), reason(failure)); err != nil {
		return claimError("release", err)
	}
	return nil
}

func (l *Loop) bury(ctx context.Context, claim Claim, reason string, why error) (model.Result, error) {
	ctx, cancel := l.finishContext(ctx)
	defer cancel()
	if err := l.burier.Bury(ctx, claim.Consumer, claim.MessageID, claim.Record, l.clock.now(), reason); err != nil {
		return model.ResultInFlight, errors.Join(why, claimError("bury", err))
	}
	return model.ResultBuried, fmt.Errorf("%w: %w", ErrBuried, why)
}

// finishContext returns the context of a call that ends a claim. It keeps the caller's values but not its cancellation.
func (l *Loop) finishContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), l.options.FinishWithin)
}

func invalid(why string) (model.Result, error) {
	return model.ResultInFlight, fmt.Errorf("consume: deliver: %s: %w", why, model.ErrRefused)
}
