package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Ageing says how a run has made the server's data older. Data ages by whole seconds, because a column may keep no fraction.
type Ageing struct {
	Moments []int64      // of the history, at which the data aged
	Err     error        // of an ageing; no further ageing follows it
	InCalls []PausedCall // the calls that were between two of their requests while time passed

	owed time.Duration // the plan's time that has not passed for the data yet
}

// PausedCall is a call that a clock step has interrupted.
type PausedCall struct {
	Operation       int      // its number in the history
	Step, ClockStep int      // indices in the plan
	Replies         []string // that it had got by then
}

// AgedAfterTransaction is the situation of a call that had to finish before the data could age.
const AgedAfterTransaction = "a transaction ended before time passed"

// Advance moves the plan's time. The server's time follows: by the harness, by a fake sleep, by ageing the data, or by waiting.
func (x *Execution) Advance(ctx context.Context, by time.Duration) error {
	if x.Clock.RealTime && x.Plan.Tier != plan.Chaos { // slow calls must not use up the wait in which a lease has to end
		x.time.Store(int64(x.Clock.Elapsed()))
	}
	x.time.Add(int64(by))
	t := x.Sandbox.Target
	switch {
	case !x.Clock.Server && t.Advance == nil, by == 0:
		return nil
	case by < 0 && x.Clock.Server:
		return fmt.Errorf("scenarios: %s: the plan sets the server's clock back by %v, which is impossible", t.Name, -by)
	case by < 0:
		return nil
	case x.Clock.IsFake():
		return x.Sandbox.Sleep(ctx, by)
	case t.Advance != nil:
		return x.Sandbox.Advance(ctx, by)
	case t.RealTime():
		return x.awaitPlanTime(ctx)
	}
	x.ageing.owed += target.WholeSeconds(by)
	if x.inFlight() {
		return nil
	}
	owed := x.ageing.owed
	x.ageing.owed = 0
	err := x.age(ctx, owed-t.Awaited)
	timeout.Pause(ctx, min(owed, t.Awaited))
	return err
}

// awaitPlanTime waits until the clock has reached the plan's time. If it can, it ages the data instead of waiting for all of it.
func (x *Execution) awaitPlanTime(ctx context.Context) error {
	t := x.Sandbox.Target
	left := x.Now() - x.Clock.Elapsed()
	noCallIsOpen := !x.inFlight() && len(x.gated.open) == 0
	if t.Ages && (noCallIsOpen || left > target.LongestStatedTTL) {
		by := (left - t.Awaited).Truncate(time.Second)
		if err := x.age(ctx, by); err != nil || x.ageing.Err != nil {
			return err
		}
	}
	timeout.Pause(ctx, x.Now()-x.Clock.Elapsed())
	return ctx.Err()
}

// inFlight reports whether a request of the chaos tier may be under way, or the server down.
func (x *Execution) inFlight() bool { return x.disturbed() || (x.Busy != nil && x.Busy()) }

// age makes the data older. An error of the server does not end the plan, because its cause may be a lock that the store has leaked.
func (x *Execution) age(ctx context.Context, by time.Duration) error {
	if by <= 0 || x.ageing.Err != nil {
		return nil
	}
	if err := x.finishBeforeAgeing(ctx); err != nil {
		return err
	}
	paused := x.pausedCalls()
	if paused != nil && x.WaitsInCalls {
		timeout.Pause(ctx, by)
		x.ageing.InCalls = append(x.ageing.InCalls, x.pausedCalls()...) // a client may have given its request up meanwhile
		return ctx.Err()
	}
	err := x.Sandbox.Age(ctx, by)
	if err != nil && slices.ContainsFunc(x.gated.open, inTransaction) {
		// A transaction that seemed only to read may hold locks. With ReadsLock, the next try finishes it first.
		x.Sandbox.Server.ReadsLock.Store(true)
		return x.age(ctx, by)
	}
	x.ageing.Err = err
	x.ageing.InCalls = append(x.ageing.InCalls, paused...)
	x.ageing.Moments = append(x.ageing.Moments, x.Log.Next())
	if err == nil {
		x.Clock.AddAge(by)
	}
	return ctx.Err()
}

func (x *Execution) pausedCalls() (paused []PausedCall) {
	for _, c := range x.gated.open {
		call := PausedCall{Operation: c.ops[0].ID, Step: c.at, ClockStep: x.current}
		for _, stop := range c.Trace() {
			if stop != c.Stop() {
				call.Replies = append(call.Replies, stop.Reply.Summary)
			}
		}
		if call.Replies != nil && c.State() == instance.Parked {
			paused = append(paused, call)
		}
	}
	return paused
}

// finishBeforeAgeing ends the calls whose locks would block the ageing, and each Prune, whose cut-off would not age.
func (x *Execution) finishBeforeAgeing(ctx context.Context) error {
	for {
		at := slices.IndexFunc(x.gated.open, func(c *gatedCall) bool {
			holdsLocks := MayHoldLocks(c.Call) || (x.Sandbox.Server.ReadsLock.Load() && inTransaction(c))
			return holdsLocks || c.State() != instance.Parked || c.steps[0].Verb == model.Prune
		})
		if at < 0 {
			return nil
		}
		if inTransaction(x.gated.open[at]) {
			x.Log.Reach(AgedAfterTransaction)
		}
		if err := x.finishGated(ctx, x.gated.open[at]); err != nil {
			return err
		}
	}
}

func inTransaction(c *gatedCall) bool { return c.Instance.InTransaction() }
