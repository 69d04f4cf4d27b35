package run

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// This file runs the calls whose requests a stepped plan puts in order: stepwise and held ones, and all that begin meanwhile.
// Only the plan's goroutine writes the history, so the same plan gives the same history.

// interleaving is the calls that have begun and are not recorded yet.
type interleaving struct {
	group   *instance.Group
	harness *adapters.Harness
	open    []*gatedCall
	latest  []*instance.Call // by worker
	moved   time.Time        // when the latest wait for the calls began

	metSilence atomic.Bool // a call was [instance.Silent]
}

// gatedCall is a call whose requests pass through an instance.
type gatedCall struct {
	*instance.Call
	call
	answers []history.Operation // the store's goroutine writes them, even after a crash
	err     error

	endedContextAt atomic.Pointer[instance.Stop]
}

// endContext is the fault of [plan.Step.EndsContextInCall].
func (c *gatedCall) endContext(at *instance.Stop) plan.Fault {
	c.endedContextAt.Store(at)
	return plan.ContextCancelled
}

// Calls returns each worker's latest call that went through an instance; nil: it has made none.
func (x *Execution) Calls() []*instance.Call { return x.gated.latest }

func (x *Execution) isGated(s *plan.Step) bool {
	if x.Sandbox.Target.Upstream == "" {
		return false
	}
	stopsInCall := s.Stepwise || s.Held > 0 || s.EndsContextInCall() || s.RequestTimesOut()
	return stopsInCall || x.Traced || len(x.gated.open) > 0
}

func (x *Execution) openCall(number int) *gatedCall {
	for _, c := range x.gated.open {
		if c.worker.Number == number {
			return c
		}
	}
	return nil
}

// startGated begins a call. Unless it is stepwise or held, it also runs to its end.
func (x *Execution) startGated(ctx context.Context, w *worker.Worker, steps []plan.Step, at int) error {
	if x.gated.group == nil {
		x.gated = interleaving{group: instance.NewGroup(), harness: x.withLockWaits(), latest: make([]*instance.Call, len(x.Workers))}
	}
	c := &gatedCall{call: call{worker: w, steps: steps, at: at}}
	s := steps[0]
	if err := x.begin(ctx, &c.call); err != nil || c.ops == nil {
		return err
	}
	c.answers = slices.Clone(c.ops)
	script := instance.Script{
		Stepwise: s.Stepwise,
		Scans:    s.Verb == model.Prune,
		Log:      x.Log.statementsOf(c.ops[0]),
		Returned: func(err error) { c.err = err },

		HasDeadline: s.ContextTimesOut(),
	}
	script.Decide = func(stop *instance.Stop) plan.Fault {
		if s.Held > 0 && stop.Number == s.Held {
			return plan.Stall
		}
		if s.RequestTimesOut() && stop.Number == s.Request {
			return timeOut(stop, &s)
		}
		if !s.EndsContextInCall() || stop.Number != s.Request {
			return plan.NoFault
		}
		if s.When == plan.After {
			stop.AfterReply(c.endContext)
			return plan.NoFault
		}
		return c.endContext(stop)
	}
	attached := instance.Attach(ctx, x.gated.harness, x.Sandbox.Namespace(), w.Number, x.Sandbox.Proxy(w.Number))
	c.Call = x.gated.group.Go(ctx, attached, script, func(ctx context.Context, _ *instance.Call) error {
		defer x.AddPlanToPanic()
		ctx, cancel := x.contextOf(ctx, &s, c.handle)
		defer cancel()
		return w.Call(ctx, steps, c.handle, c.answers)
	})
	x.gated.open = append(x.gated.open, c)
	x.gated.latest[w.Number-1] = c.Call
	if s.Stepwise || s.Held > 0 {
		return x.settleGated(ctx)
	}
	return x.finishGated(ctx, c)
}

// timeOut waits for a near deadline only in the call that decides whether a message is new, because each wait costs real time.
func timeOut(at *instance.Stop, s *plan.Step) plan.Fault {
	at.Aim(s)
	if s.Verb.Claims() || s.Verb == model.ApplyOnce {
		at.AwaitsDeadlineFor = instance.LongestDeadlineWait
	}
	return s.Fault
}

// stepGated lets a worker's call make its next request. In a shrunk plan there may be no such call.
func (x *Execution) stepGated(ctx context.Context, s *plan.Step) error {
	c := x.openCall(s.Worker)
	if c == nil {
		return nil
	}
	c.Take(ctx, s)
	return x.settleGated(ctx)
}

// finishBefore ends the calls that cannot stay open during a step; nil stands for the end of the plan.
func (x *Execution) finishBefore(ctx context.Context, s *plan.Step) error {
	for _, c := range slices.Clone(x.gated.open) {
		if s != nil && staysOpen(&c.steps[0], s) {
			continue
		}
		if err := x.finishGated(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func staysOpen(open, during *plan.Step) bool {
	switch during.Verb {
	case plan.ClockStep, plan.NextStep:
		return true
	case plan.ContinueStep:
		return during.Worker != open.Worker
	}
	return during.IsCall() && during.Worker != open.Worker && during.Held == 0
}

// finishGated lets a call run to its end. While it waits for a lock, another call moves, one request at a time, so that the
// order is the same in every run. If it waits in another way, all calls run freely.
func (x *Execution) finishGated(ctx context.Context, c *gatedCall) error {
	for slices.Contains(x.gated.open, c) {
		parked := slices.IndexFunc(x.gated.open, func(other *gatedCall) bool { return other.Stop() != nil })
		state := c.State()
		switch {
		case len(x.gated.open) == 1, state == instance.Silent, Polls(c.Call):
			for _, open := range x.gated.open {
				open.Continue(plan.NoFault)
			}
		case state == instance.Blocked && parked >= 0:
			x.gated.open[parked].Step(plan.NoFault)
		default:
			c.Step(plan.NoFault)
		}
		if err := x.settleGated(ctx); err != nil {
			return err
		}
	}
	return nil
}

// settleGated waits until every call is at rest, and records those that are over. The watchdog ends a wait for a hung call.
func (x *Execution) settleGated(ctx context.Context) error {
	x.gated.moved = time.Now()
	for _, c := range x.gated.open {
		x.Log.excuse(c.worker.Number, c.armed != nil)
	}
	for atRest := false; !atRest; {
		atRest = x.gated.group.Settle(ctx, time.Second)
		x.gated.metSilence.Store(x.gated.group.Guessed > 0)
		if x.Log.anyGivenUp() {
			return ErrGivenUp
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, c := range slices.Clone(x.gated.open) {
			if err := x.recordIfOver(ctx, c); err != nil {
				return err
			}
		}
	}
	for _, c := range x.gated.open {
		x.Log.excuse(c.worker.Number, true)
	}
	return nil
}

func (x *Execution) recordIfOver(ctx context.Context, c *gatedCall) error {
	if !c.IsOver() {
		return nil
	}
	x.gated.open = slices.DeleteFunc(x.gated.open, func(other *gatedCall) bool { return other == c })
	isBroken := func(s *instance.Stop) bool { return s.Fault.IsError() || s.Fault == plan.ContextCancelled }
	c.Instance.AwaitReplies(ctx, func(s *instance.Stop) bool { return s.Call == c.Call && isBroken(s) })
	c.Instance.Detach()
	c.steps = slices.Clone(c.steps)
	c.gated = true
	s := &c.steps[0]
	trace := c.Trace()
	quiet := isQuiet(c.Instance.Proxy, trace)
	for _, stop := range trace {
		isResend := c.fired.fired && s.RequestTimesOut()
		if faultHasFired(stop) && !isResend {
			s.Fault, s.Request = stop.Fault, stop.Number
			c.fired = fired{fired: true, detail: fmt.Sprintf("request %d (%s)", stop.Number, stop.Request.Name)}
			if s.ContextTimesOut() || (s.RequestTimesOut() && stop.WhyNoTimeout() == "") {
				c.fired.detail += history.AsTimeout
			}
		}
	}
	if at := c.endedContextAt.Load(); at != nil && at.Follows != nil {
		c.fired = fired{fired: true, detail: fmt.Sprintf("after the reply to request %d (%s)", at.Follows.Number, at.Follows.Request.Name)}
	}
	if c.State() == instance.Dead {
		s.Fault = plan.CrashWithin
		c.fired = fired{over: quiet && c.endsInTime()}
		for i := range c.ops {
			c.ops[i].Answer = history.Answer{Outcome: model.Unknown, Refusal: history.Failed, Error: "the worker crashed"}
		}
	} else {
		c.ops, c.failed = c.answers, c.err
		c.fired.over = quiet && !timedOut(c.ops)
		c.leftRequest = slices.ContainsFunc(trace, func(stop *instance.Stop) bool { return stop.Reply.Lost })
		c.keptWaiting = x.keptWaiting(trace)
		c.ops[0].FoundRecord = x.foundRecord(&c.ops[0], trace)
	}
	if _, err := x.end(ctx, &c.call); err != nil || !s.Fault.CrashesWorker() {
		return err
	}
	return x.Crash(c.worker)
}

// isQuiet reports whether no request of a call can still take effect. The proxy can tell that only for a protocol that it knows.
func isQuiet(server *proxy.Proxy, trace []*instance.Stop) bool {
	if server.Unanswered()+server.Ending() != 0 {
		return false
	}
	return !slices.ContainsFunc(trace, func(stop *instance.Stop) bool { return stop.Request.Protocol == proxy.UnknownProtocol })
}

// faultHasFired reports whether a fault has changed a request. A fault of the proxy must show in the reply.
func faultHasFired(stop *instance.Stop) bool {
	if stop.Fault == plan.NoFault || stop.Fault == plan.Stall {
		return false
	}
	return stop.Reply.Lost || stop.Reply.Failed || !stop.Fault.AtRequest()
}

// endsInTime reports whether the goroutine of a crashed worker notices that its context has ended.
func (c *gatedCall) endsInTime() bool {
	select {
	case <-c.Done():
		return true
	case <-time.After(timeout.Grace):
		return false
	}
}

// abandonGated kills the calls that an error has left open, because their locks would block the end of the namespace.
func (x *Execution) abandonGated() {
	for _, c := range x.gated.open {
		c.Instance.Kill()
		_ = x.Crash(c.worker) // the first error counts
	}
}
