package adapters

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
)

// The reasons why plans cannot let the effect of a store fail.
const (
	onlyStatement = "Call.SQL cannot return an error, as Call.ApplyTx can"
	dropsError    = "the store reported success after the effect had returned an error. If your handler can fail, that loses the message"
	panicsAtError = "the store panicked when the effect returned an error"
	holdsBack     = "the store holds a failed message back for a time that the kit does not know"
)

// The effect fails for longer than in any plan, so that a store gets to the end of its own retries.
const (
	maxFailedTries     = 10
	maxFailureDuration = 2 * time.Second
)

// observeFailure lets one effect fail. It is the last observation, because a wrong store may keep a lock afterwards.
func (o *observer) observeFailure(ctx context.Context) {
	c := o.newCall()
	c.lease = o.leaseNear(shortestRealTime)
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	var why string
	err := guarded(ctx, func(ctx context.Context) error {
		why = o.whyEffectCannotFail(ctx, c)
		return nil
	})
	if err == nil {
		o.infallible = why
		return
	}
	// The store has panicked or hangs. It may still hold a lock, for which its Close would wait.
	o.close = nil
	if ctx.Err() == nil {
		o.infallible = panicsAtError
	}
}

// whyEffectCannotFail returns "" if plans can judge what the store does after a failure, whether that is right or wrong.
func (o *observer) whyEffectCannotFail(ctx context.Context, c Call) string {
	var tries atomic.Int64
	effect := &offeredEffect{ledger: o.ledger, failure: func() error {
		try := tries.Add(1)
		if try > maxFailedTries || (try > 1 && time.Since(c.now) > maxFailureDuration) {
			return nil
		}
		return errors.New("the handler failed, as planned; if your callback cannot fail, let the test drop this error")
	}}
	succeeded := o.processWithEffect(ctx, c, effect)
	switch {
	case tries.Load() == 0 && effect.taken.Load():
		return onlyStatement
	case tries.Load() == 1 && succeeded:
		return dropsError
	case tries.Load() > 0 && !succeeded && o.isHeldBack(ctx, c):
		return holdsBack
	}
	return ""
}

// processWithEffect takes a new message through the store, and reports whether the store calls that a success.
func (o *observer) processWithEffect(ctx context.Context, c Call, effect *offeredEffect) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // as in a plan; database/sql ends a transaction with its context
	c.effect.effects = effect
	claim, granted, _, _ := o.callBegin(ctx, c)
	if !granted {
		return false
	}
	return o.kind == kindInbox || o.complete(ctx, c, claim) == nil
}

// isHeldBack reports whether a failed message is refused after its lease, and taken again before the broker gives up.
func (o *observer) isHeldBack(ctx context.Context, c Call) bool {
	facts := o.facts.WithDefaults()
	failedAt := time.Now()
	inRealTime := facts.Clock == model.ServerClock || !c.used.now.Load()
	// beginAfter calls Begin once so much time has passed since the failure.
	beginAfter := func(wait time.Duration) (granted, done bool) {
		c.now = failedAt.Add(wait)
		if inRealTime {
			left := time.Until(c.now)
			o.passTime(left)
			if o.ages { // the data has moved into the past, and the failure with it
				failedAt = failedAt.Add(-max(left, 0))
			}
			c.now = time.Now()
		}
		_, granted, _, err := o.callBegin(ctx, c)
		forgotten := c.now.Sub(failedAt) >= facts.Window
		done = o.kind == kindInbox && !granted && err == nil
		return granted && !forgotten, done
	}
	granted, done := beginAfter(0)
	if !granted && o.kind != kindInbox && !facts.NoLease {
		granted, done = beginAfter(time.Since(failedAt) + c.lease + facts.Precision + facts.ClockError)
	}
	if granted || done {
		return false
	}
	longestWait := facts.Redelivery
	if inRealTime && !o.ages && !o.hasFakeClock {
		longestWait = min(longestWait, longestRealLease)
	}
	granted, _ = beginAfter(longestWait)
	return granted
}
