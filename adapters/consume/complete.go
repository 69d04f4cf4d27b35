package consume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// The back-off between two tries of a completion.
const (
	firstRetryDelay = 10 * time.Millisecond
	maxRetryDelay   = 500 * time.Millisecond
)

// finish marks the message as DONE. It asks the store even if the heartbeat reported the claim as lost: the handler's
// own commit may have fenced the heartbeat, and after the end of a lease there may have been no takeover. The exception
// is a store without fencing: it would complete the message for a stale owner.
func (l *Loop) finish(ctx context.Context, claim Claim, end heartbeatEnd, w work) (model.Result, error) {
	if w.finish == nil {
		return model.ResultApplied, nil
	}
	err := end.fenced
	if err == nil || !w.unfenced {
		err = l.complete(ctx, claim, w)
	}
	if err == nil {
		return model.ResultApplied, nil
	}
	err = claimError("complete", err)
	if w.external {
		err = fmt.Errorf("%w: %w", ErrUnrecorded, err)
	}
	return model.ResultInFlight, err
}

// complete repeats a failed completion until FinishWithin ends, because the next delivery would run the handler again. That is safe
// only for a fenced one, which changes nothing if it comes twice or after a takeover.
func (l *Loop) complete(ctx context.Context, claim Claim, w work) error {
	ctx, cancel := l.finishContext(ctx)
	defer cancel()
	mayRetry := !w.unfenced && !l.options.NoCompletionRetry
	var failure error
	for delay := firstRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		err := w.finish(ctx, claim, l.clock.now())
		if err == nil {
			return nil
		}
		// A try with an unknown outcome may have completed the message, and no later error disproves that.
		if model.OutcomeOf(failure) != model.Unknown {
			failure = err
		}
		if !mayRetry || isFinal(err) || !sleep(ctx, delay) {
			return failure
		}
	}
}

// isFinal reports whether each further try would fail, too.
func isFinal(err error) bool {
	return lost(err) || errors.Is(err, model.ErrRefused) || isClientClosed(err)
}

// isClientClosed knows go-redis, pgxpool and database/sql. It compares texts, because the last one does not export its error, and
// this package imports no driver.
func isClientClosed(err error) bool {
	texts := []string{"redis: client is closed", "closed pool", "sql: database is closed"}
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// sleep reports whether ctx has outlasted the delay.
func sleep(ctx context.Context, delay time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(delay):
	}
	return ctx.Err() == nil
}
