package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Called is what came of a call.
type Called struct {
	Operations []model.Operation // nil: the worker could not make the call
	FaultFired bool              // the fault at a request
}

// ErrGivenUp ends a worker that the watchdog gave up.
var ErrGivenUp = errors.New("run: the call returned after the run was given up")

// Call has a worker make one call and records it: one operation, or one for each message of a batch. It is the only way
// to call a store, in every tier. at is the first step's place in the plan; -1: the plan has no such step.
func (x *Execution) Call(ctx context.Context, w *worker.Worker, steps []plan.Step, at int) (Called, error) {
	s, h := &steps[0], x.Sandbox.Handle(w.Number)
	armed, err := x.arm(s)
	if err != nil {
		return Called{}, err
	}
	before := x.traffic(w, h)
	started := time.Now()
	p := pending{since: started, excused: armed != nil}
	if server := x.Sandbox.Proxy(w.Number); server != nil {
		p.countRequests = server.Requests
	}
	ops := x.Log.begin(w, h, steps, at, p, x.Clock.AtCall(x.Now()))
	if ops == nil {
		armed.settle(ctx)
		x.barriers[w.Number-1].leave()
		return Called{}, nil
	}
	if s.Fault == plan.CrashBefore {
		return Called{Operations: ops}, x.crashBeforeCall(s, ops)
	}
	if x.OnCall != nil {
		x.OnCall()
	}
	callCtx, cancel := context.WithTimeout(ctx, timeout.OfCall)
	defer cancel()
	if s.Cancelled {
		cancel()
	}
	x.barriers[w.Number-1].wait()
	x.barriers[w.Number-1] = nil
	if s.Held > 0 && x.Sandbox.Proxy(w.Number) != nil && len(ops) == 1 {
		err = x.callHeld(ctx, callCtx, w, s, h, ops)
	} else {
		err = w.Call(callCtx, steps, h, ops)
	}
	took := time.Since(started)
	if !x.Log.returned(ops, x.Clock.AtReturn(x.Now())) {
		return Called{}, ErrGivenUp
	}
	killed := errors.Is(err, worker.ErrKilled)
	if err != nil && !killed {
		return Called{}, x.explainCrash(err)
	}
	after := x.traffic(w, h)
	if armed == nil && s.Held == 0 && !x.disturbed() {
		x.Sandbox.Server.NoteCall(took)
	}
	if armed == nil && s.Held == 0 {
		x.learnTraffic(at, before, after)
	}
	what := armed.settle(ctx)
	x.nameFaults(s, ops, what, took, killed)
	x.Log.write(ops, started.Add(took), anyUnknown(ops) && x.isOver(ctx, s, ops, what, took), x.Sandbox.Target.Upstream != "" && before == after)
	if what.fired && s.Fault.AtRequest() {
		x.reconnected[w.Number-1] = true
	}
	if !x.unseen(s) {
		w.Learn(s, &ops[0])
	}
	return Called{ops, what.fired}, ctx.Err()
}

// crashBeforeCall records a call that its worker did not live to make.
func (x *Execution) crashBeforeCall(s *plan.Step, ops []model.Operation) error {
	x.Log.returned(ops, x.Clock.AtReturn(x.Now()))
	for i := range ops {
		ops[i].Answer = model.Answer{Outcome: model.NotApplied, Refusal: model.Failed, Error: "the worker crashed before the call"}
		x.Log.addFault(string(s.Fault), 0, "", &ops[i])
	}
	x.Log.write(ops, time.Now(), false, true)
	return nil
}

// nameFaults gives each operation the fault that explains its answer, if there was one. A consumer may answer without an
// error although a fault fired.
func (x *Execution) nameFaults(s *plan.Step, ops []model.Operation, what fired, took time.Duration, killed bool) {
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
		if killed {
			name = workerKilled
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

func (x *Execution) faultOf(s *plan.Step, o *model.Operation, what fired, took time.Duration) string {
	switch {
	case what.fired, s.Fault.CrashesWorker():
		return string(s.Fault)
	case s.Cancelled && (o.Answer.Outcome != model.OK || o.Kind != model.Prune): // the count of a Prune that answered is exact
		return string(plan.ContextCancelled)
	case o.Answer.Refusal == model.TimedOut:
		return storeTimeout // its length is the store's choice, but how fast the call is depends on the machine
	case !succeeded(o) && took > x.slowAfter(o):
		return slowCall
	}
	return ""
}

// Faults that the kit did not inject. They excuse an answer all the same.
const (
	storeTimeout = "store-timeout"
	slowCall     = "slow"
	workerKilled = "worker-killed"
)

// UnknownProtocol is the situation of a fault at a request whose protocol the proxy does not know.
const UnknownProtocol = "requests told apart by quiet time"

// succeeded reports whether the caller got the result that it wanted.
func succeeded(o *model.Operation) bool {
	return o.Answer.Outcome == model.OK && (o.Kind != model.Deliver || o.Answer.DeliveryResult != model.ResultInFlight)
}

// slowLimit is when an error is put down to the machine, because a timeout of the store may have ended the call.
const slowLimit = 2 * time.Second

// slowAfter is shorter for a consumer in real time: its own lease, which the kit does not know, may end within one
// delivery.
func (x *Execution) slowAfter(o *model.Operation) time.Duration {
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
	return s.Fault.AtRequest() && x.Sandbox.Target.Upstream == ""
}

func anyUnknown(ops []model.Operation) bool {
	return slices.ContainsFunc(ops, func(o model.Operation) bool { return o.Answer.Outcome == model.Unknown })
}
