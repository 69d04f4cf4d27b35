package run

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// isOver reports whether a call of unknown outcome can no longer take effect. If this rule says so too early, the kit
// accuses a correct store.
func (x *Execution) isOver(ctx context.Context, s *plan.Step, ops []history.Operation, what fired, took time.Duration) bool {
	if x.Sandbox.Target.Upstream == "" {
		return !leftToGoroutine(s, ops)
	}
	if what.over {
		return true
	}
	if timedOut(ops) { // its request may still wait in front of the proxy or of the server
		return false
	}
	if !what.fired && took <= slowLimit && !x.disturbed() && x.Sandbox.Proxy(s.Worker).Unanswered() == 0 {
		return true
	}
	return !x.SettleLater && len(x.gated.open) == 0 && x.Settle(ctx) == nil // a parked transaction never settles
}

// Settle waits until nothing that was sent before can still take effect. It returns an error if the harness cannot say.
func (x *Execution) Settle(ctx context.Context) error {
	if x.Sandbox.Target.Settled == nil {
		return errNotSettled
	}
	return timeout.Call(ctx, func(ctx context.Context) error {
		return x.Sandbox.Target.Settled(ctx, x.Sandbox.Namespace())
	})
}

// timedOut reports whether the store gave up waiting for the answer.
func timedOut(ops []history.Operation) bool {
	return slices.ContainsFunc(ops, func(o history.Operation) bool { return o.Answer.Refusal == history.TimedOut })
}

// leftToGoroutine reports whether a goroutine of an in-process store may still work on the call. A whole consumer is
// trusted to wait for its goroutines: otherwise a stuck consumer could not be told from one that works on.
func leftToGoroutine(s *plan.Step, ops []history.Operation) bool {
	return s.Cancelled && s.Verb != model.Deliver && anyUnknown(ops) || timedOut(ops)
}

// AnyOpen reports whether a call that returned may still take effect. timedOut counts only calls whose store gave up
// waiting.
func (l *Log) AnyOpen(timedOut bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.history.Operations, func(o history.Operation) bool {
		return isOpen(&o) && (!timedOut || o.Answer.Refusal == history.TimedOut)
	})
}

// CloseOpen notes that no call from before can take effect any more.
func (l *Log) CloseOpen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.history.Operations {
		if o := &l.history.Operations[i]; isOpen(o) {
			l.moment++
			o.Closed = l.moment
		}
	}
}

func isOpen(o *history.Operation) bool {
	return o.Return != 0 && o.Answer.Outcome == model.Unknown && o.Closed == 0
}
