package storeprobe

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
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
	c.Lease = o.leaseNear(shortestRealTime)
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	var why string
	err := guarded(ctx, func(ctx context.Context) error {
		why = o.whyEffectCannotFail(ctx, c)
		return nil
	})
	if err == nil {
		o.Infallible = why
		return
	}
	// The store has panicked or hangs. It may still hold a lock, for which its Close would wait.
	o.Close = nil
	if ctx.Err() == nil {
		o.Infallible = panicsAtError
	}
}

// whyEffectCannotFail returns "" if plans can judge what the store does after a failure, whether that is right or wrong.
func (o *observer) whyEffectCannotFail(ctx context.Context, c storefuncs.Call) string {
	var tries atomic.Int64
	effect := &storefuncs.OfferedEffect{Ledger: o.ledger, Failure: func() error {
		try := tries.Add(1)
		if try > maxFailedTries || (try > 1 && time.Since(c.Now) > maxFailureDuration) {
			return nil
		}
		return errors.New("the handler failed, as planned; if your callback cannot fail, let the test drop this error")
	}}
	succeeded := o.processWithEffect(ctx, c, effect)
	switch {
	case tries.Load() == 0 && effect.Taken.Load():
		return onlyStatement
	case tries.Load() == 1 && succeeded:
		return dropsError
	case tries.Load() > 0 && !succeeded && o.isHeldBack(ctx, c):
		return holdsBack
	}
	return ""
}

// processWithEffect takes a new message through the store, and reports whether the store calls that a success.
func (o *observer) processWithEffect(ctx context.Context, c storefuncs.Call, effect *storefuncs.OfferedEffect) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // as in a plan; database/sql ends a transaction with its context
	c.Effect = effect
	claim, granted, _, _ := o.CallBegin(ctx, c)
	if !granted {
		return false
	}
	return o.Kind == storefuncs.KindInbox || o.Complete(ctx, c, claim) == nil
}

// isHeldBack reports whether a failed message is refused after its lease, and taken again before the broker gives up.
func (o *observer) isHeldBack(ctx context.Context, c storefuncs.Call) bool {
	facts := o.Facts.WithDefaults()
	failedAt := time.Now()
	inRealTime := facts.Clock == model.ServerClock || !c.Used.Now.Load()
	// beginAfter calls Begin once so much time has passed since the failure.
	beginAfter := func(wait time.Duration) (granted, done bool) {
		c.Now = failedAt.Add(wait)
		if inRealTime {
			left := time.Until(c.Now)
			o.passTime(left)
			if o.Ages { // the data has moved into the past, and the failure with it
				failedAt = failedAt.Add(-max(left, 0))
			}
			c.Now = time.Now()
		}
		_, granted, _, err := o.CallBegin(ctx, c)
		forgotten := c.Now.Sub(failedAt) >= facts.Window
		done = o.Kind == storefuncs.KindInbox && !granted && err == nil
		return granted && !forgotten, done
	}
	granted, done := beginAfter(0)
	if !granted && o.Kind != storefuncs.KindInbox && !facts.NoLease {
		granted, done = beginAfter(time.Since(failedAt) + c.Lease + facts.Precision + facts.ClockError)
	}
	if granted || done {
		return false
	}
	longestWait := facts.Redelivery
	if inRealTime && !o.Ages && !o.hasFakeClock {
		longestWait = min(longestWait, longestRealLease)
	}
	granted, _ = beginAfter(longestWait)
	return granted
}
