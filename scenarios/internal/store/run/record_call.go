package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Called is what came of a call.
type Called struct {
	Operations []history.Operation // nil: the worker could not make the call
	FaultFired bool                // the fault at a request
}

// ErrGivenUp ends a worker that the watchdog gave up.
var ErrGivenUp = errors.New("run: the call returned after the run was given up")

// call is a call between its begin and its record.
type call struct {
	worker *worker.Worker
	steps  []plan.Step
	at     int

	handle  *worker.Handle
	server  *proxy.Proxy        // nil: the store has none
	ops     []history.Operation // nil: the worker cannot make the call
	armed   *armed
	before  traffic
	started time.Time

	beganInTransaction bool // an earlier call of the worker has leaked one

	failed      error // of the kit or the worker process
	fired       fired
	gated       bool // the plan has put its requests in order
	keptWaiting bool
	leftRequest bool // the call has returned while the kit held its request
}

// Call has a worker make one call and records it: one operation, or one for each message of a batch. at is the first step's
// place in the plan; -1: the plan has no such step.
func (x *Execution) Call(ctx context.Context, w *worker.Worker, steps []plan.Step, at int) (Called, error) {
	c := call{worker: w, steps: steps, at: at}
	if err := x.begin(ctx, &c); err != nil || c.ops == nil {
		return Called{}, err
	}
	if steps[0].Fault == plan.CrashBefore {
		return Called{Operations: c.ops}, x.crashBeforeCall(&steps[0], c.ops)
	}
	if x.OnCall != nil {
		x.OnCall()
	}
	callCtx, cancel := x.contextOf(ctx, &steps[0], c.handle)
	defer cancel()
	if c.armed != nil {
		c.armed.cancel = cancel
	}
	x.barriers[w.Number-1].wait()
	x.barriers[w.Number-1] = nil
	c.failed = w.Call(callCtx, steps, c.handle, c.ops)
	return x.end(ctx, &c)
}

// begin arms the fault of a call, and gives it its operations.
func (x *Execution) begin(ctx context.Context, c *call) (err error) {
	w := c.worker
	if c.armed, err = x.arm(&c.steps[0]); err != nil {
		return err
	}
	c.handle = x.Sandbox.Handle(w.Number)
	c.before, c.started = x.traffic(w, c.handle), time.Now()
	c.server = x.Sandbox.Proxy(w.Number)
	c.beganInTransaction = c.isInTransaction()
	p := pending{excused: c.armed != nil}
	if c.server != nil {
		p.countRequests = c.server.Requests
	}
	if c.ops = x.Log.begin(w, c.handle, c.steps, c.at, p, x.Clock.AtCall(x.Now())); c.ops == nil {
		c.armed.settle(ctx)
		x.barriers[w.Number-1].leave()
	}
	return nil
}

// end records the answer of a call.
func (x *Execution) end(ctx context.Context, c *call) (Called, error) {
	w, s, ops, took := c.worker, &c.steps[0], c.ops, time.Since(c.started)
	x.awaitAbandonedTransaction(ctx, c)
	if !x.Log.returned(ops, x.Clock.AtReturn(x.Now())) {
		return Called{}, ErrGivenUp
	}
	if c.failed != nil && !errors.Is(c.failed, worker.ErrKilled) {
		return Called{}, x.explainCrash(c.failed)
	}
	after := x.traffic(w, c.handle)
	if c.armed == nil && !c.gated && !x.disturbed() {
		x.Sandbox.Server.NoteCall(took)
		x.learnTraffic(c.at, c.before, after)
	}
	if what := c.armed.settle(ctx); what.fired {
		c.fired, x.reconnected[w.Number-1] = what, true
	}
	isOffline := x.Sandbox.Target.Upstream != "" && c.before == after
	if x.Sandbox.Target.FailsOpen() {
		x.setFallbackAside(c, took, isOffline)
	}
	x.keepBusyCallOpen(c, took)
	x.nameFaults(c, took)
	x.Log.write(ops, c.started.Add(took), anyUnknown(ops) && x.isOver(ctx, s, ops, c.fired, took), isOffline)
	if !x.unseen(s) {
		w.Learn(s, &ops[0])
	}
	return Called{ops, c.fired.fired}, ctx.Err()
}

// LatestCall returns the latest operation of a worker, or the zero one.
func (x *Execution) LatestCall(worker int) (latest history.Operation) {
	x.Log.Do(func(h *history.History, _ []Note) {
		for i := len(h.Operations) - 1; i >= 0 && latest.ID == 0; i-- {
			if h.Operations[i].Worker == worker {
				latest = h.Operations[i]
			}
		}
	})
	return latest
}

// crashBeforeCall records a call that its worker did not live to make.
func (x *Execution) crashBeforeCall(s *plan.Step, ops []history.Operation) error {
	x.Log.returned(ops, x.Clock.AtReturn(x.Now()))
	for i := range ops {
		ops[i].Answer = history.Answer{Outcome: model.NotApplied, Refusal: history.Failed, Error: "the worker crashed before the call"}
		x.Log.addFault(string(s.Fault), 0, "", &ops[i])
	}
	x.Log.write(ops, time.Now(), false, true)
	return nil
}

// nameFaults gives each operation the fault that explains its answer, if there was one. A consumer may answer without an
// error although a fault fired.
func (x *Execution) nameFaults(c *call, took time.Duration) {
	s, ops, what := &c.steps[0], c.ops, c.fired
	// One failed effect may fail its whole batch.
	effectFailed := slices.ContainsFunc(ops, func(o history.Operation) bool { return o.EffectFailed })
	if what.fired {
		x.Log.Reach(target.RequestBroken)
		if what.unknownProtocol {
			x.Log.Reach(UnknownProtocol)
		}
	}
	for i := range ops {
		o := &ops[i]
		if what.fired && what.notExecuted && o.Answer.Outcome == model.Unknown && o.Kind != model.Deliver {
			o.Answer.Outcome = model.NotApplied
		}
		name := x.faultOf(s, o, what, took)
		if c.failed != nil {
			name = workerKilled
		} else if name == "" && effectFailed {
			name = string(plan.HandlerFailed)
		} else if name == "" && (c.keptWaiting || x.lostConflict(c, o)) && o.Answer.Refusal == history.Failed {
			name = lockHeld
		}
		if name != "" {
			request := 0
			if what.fired {
				request = max(s.Request, 1)
			}
			x.Log.addFault(name, request, what.detail, o)
		}
		o.Unseen = x.unseen(s)
	}
}

func (x *Execution) faultOf(s *plan.Step, o *history.Operation, what fired, took time.Duration) string {
	switch {
	case what.fired, s.Fault.CrashesWorker():
		return string(s.Fault)
	case s.Cancelled && (o.Answer.Outcome != model.OK || o.Kind != model.Prune): // the count of a Prune that answered is exact
		return string(plan.ContextCancelled)
	case o.Answer.Refusal == history.TimedOut:
		return storeTimeout // its length is the store's choice, but how fast the call is depends on the machine
	case !Succeeded(o) && took > x.slowAfter(o):
		return slowCall
	}
	return ""
}

// Faults that the kit did not inject. They excuse an answer all the same.
const (
	storeTimeout = "store-timeout"
	slowCall     = "slow"
	lockHeld     = "lock-held"
	workerKilled = "worker-killed"
)

// UnknownProtocol is the situation of a fault at a request whose protocol the proxy does not know.
const UnknownProtocol = "requests told apart by quiet time"

// Succeeded reports whether the caller got the result that it wanted.
func Succeeded(o *history.Operation) bool {
	isInFlight := o.Kind == model.Deliver && o.Answer.DeliveryResult == model.ResultInFlight
	return o.Answer.Outcome == model.OK && !isInFlight && !SaysBusy(o)
}

// slowLimit is when an error is put down to the machine, because a timeout of the store may have ended the call.
const slowLimit = 2 * time.Second

// slowAfter is shorter for a consumer in real time: its own lease, which the kit does not know, may end within one
// delivery.
func (x *Execution) slowAfter(o *history.Operation) time.Duration {
	if o.Kind == model.Deliver && x.Sandbox.Target.RealTime() {
		c := x.Sandbox.Target.Contract.WithDefaults()
		return max(c.ClockError, c.MinLease)
	}
	return slowLimit
}

// unseen reports whether the worker acts as if it had no answer.
func (x *Execution) unseen(s *plan.Step) bool {
	switch s.Fault {
	case plan.Unseen, plan.CrashAfter, plan.CrashWithin:
		return true
	}
	if x.failsAfterCommit(s) {
		return false
	}
	return s.Fault.AtRequest() && x.Sandbox.Target.Upstream == "" && !x.failsInFile(s)
}

func anyUnknown(ops []history.Operation) bool {
	return slices.ContainsFunc(ops, func(o history.Operation) bool { return o.Answer.Outcome == model.Unknown })
}
