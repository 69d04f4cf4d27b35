package run

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/flood"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Execution is one run of one plan.
type Execution struct {
	Sandbox *sandbox.Sandbox
	Plan    *plan.Plan
	Clock   worker.Clock
	Workers []worker.Worker
	Log     Log

	// Traffic is how the undisturbed calls used their connections. Only a stepped run fills it in.
	Traffic plan.Traffic
	// Traced makes a stepped run note the statements of every call, and not only of interleaved ones.
	Traced bool
	// WaitsInCalls lets real time pass instead of ageing the data, while a call is between two of its requests.
	WaitsInCalls bool
	// FloodTime ends a flood; 0: only its count does.
	FloodTime time.Duration

	// The chaos tier sets these. Disturbed reports whether a fault of the environment may delay or break any call; while
	// SettleLater is set, unknown outcomes stay open until the environment is healthy again; OnCall is told of each call.
	Disturbed   func() bool
	SettleLater bool
	OnCall      func()
	Busy        func() bool // a worker is in a call between two rounds

	time        atomic.Int64 // the plan's, in ns since the epoch
	ageing      Ageing
	flood       flood.Result
	fallbacks   fallbacks
	handles     int             // opened so far
	reconnected []bool          // by worker: a fault ended its connection, so that the new one needs a warm-up
	barriers    []*barrier      // by worker: for its next call
	meeting     *worker.Meeting // concurrent tier: of the calls in lockstep
	hung        bool            // a worker was given up
	stepTimes   []time.Duration // see [Result]
	current     int             // stepped tier: the step that runs
	next        int             // stepped tier: the step after it
	gated       interleaving    // stepped tier
}

// New prepares the sandbox and the run of a plan.
func New(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*Execution, error) {
	if p.BreaksServer() { // how the server treats new connections is part of such a plan
		b.UseFreshSessions()
	}
	if err := b.PrepareFor(ctx, p); err != nil {
		return nil, err
	}
	p = b.WithUnusedIDs(p).WithDeliveryNumbers()
	x := &Execution{Sandbox: b, Plan: p, Clock: b.NewClock()}
	x.Workers = worker.NewTeam(p, &x.Clock, p.Tier == plan.Stepped || p.HasLockstep())
	x.reconnected, x.barriers = make([]bool, len(p.Zones)), make([]*barrier, len(p.Zones))
	x.Log.pending = make([]pending, len(p.Zones))
	x.Log.notes = make([]Note, 0, len(p.Steps))
	x.Log.history = history.History{
		Store: b.Target.Name, Scenario: string(p.Tier), Epoch: model.InstantOf(x.Clock.Epoch), Contract: b.Target.Contract, Zones: p.Zones,
		Harmless: b.Target.Harmless, Operations: make([]history.Operation, 0, len(p.Steps)),
	}
	return x, nil
}

// Now is the plan's time since the epoch.
func (x *Execution) Now() time.Duration { return time.Duration(x.time.Load()) }

func (x *Execution) disturbed() bool { return x.Disturbed != nil && x.Disturbed() }

// Hung reports whether a worker was given up.
func (x *Execution) Hung() bool { return x.hung }

// Open gives a worker its handle, if it has none, and numbers the handle. cold skips the warm-up.
func (x *Execution) Open(ctx context.Context, w *worker.Worker, cold bool) error {
	open := x.Sandbox.Open
	if cold && x.Sandbox.Handle(w.Number) == nil {
		open = x.Sandbox.OpenCold
	}
	h, err := open(ctx, w)
	if err != nil {
		return err
	}
	if w.HandleNumber == 0 {
		x.handles++
		w.HandleNumber = x.handles
		h.StartPlan(x.Plan, w, x.Sandbox.Server.Advanced())
	}
	x.Log.Do(func(history *history.History, _ []Note) {
		if history.Capabilities == nil {
			history.Capabilities = x.Sandbox.Target.OptionalOperations(&h.Capabilities)
		}
	})
	return nil
}

// Crash takes a worker away: its handle and all that it remembers.
func (x *Execution) Crash(w *worker.Worker) error {
	err := x.Sandbox.Crash(w.Number)
	w.Crash()
	return err
}

// WarmUpReconnected warms up the connections that faults have ended. No other worker may prune meanwhile, because its
// Prune would count the records of the warm-up.
func (x *Execution) WarmUpReconnected(ctx context.Context) {
	for i, needed := range x.reconnected {
		if x.reconnected[i] = false; needed && x.Sandbox.Handle(i+1) != nil {
			x.Sandbox.WarmUp(ctx, i+1)
		}
	}
}

// AddPlanToPanic lets a panic of the store go on and adds the plan, because nothing else would show it. It is deferred.
func (x *Execution) AddPlanToPanic() {
	if p := recover(); p != nil {
		panic(fmt.Sprintf("%v\n\nscenarios: %s: while this plan ran: EFFECTONCE_PLAN='%s'", p, x.Sandbox.Target.Name, x.Plan.OneLine()))
	}
}

// explainCrash adds the plan to the error of a worker process that crashed by itself.
func (x *Execution) explainCrash(err error) error {
	if _, hasCrashed := errors.AsType[*worker.CrashError](err); !hasCrashed {
		return err
	}
	return fmt.Errorf("scenarios: %s: while this plan ran: EFFECTONCE_WORKERS=process EFFECTONCE_PLAN='%s': %w", x.Sandbox.Target.Name, x.Plan.OneLine(), err)
}
