package chaostier

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// consumer is one worker of the chaos tier.
type consumer struct {
	worker  *worker.Worker
	done    chan struct{} // closed when the worker is free or stalls; nil: it has nothing to do
	stalled bool
	wake    chan chan struct{}
	hung    bool // given up

	// These belong to the worker's goroutine until done is closed.
	stalledUntil int // the round in which it continues; 0: it does not stall
	crashed      bool
	err          error // of the kit or the harness
}

func (h *consumer) free() bool { return h.done == nil && !h.stalled && !h.hung }

// leftBehindAfter is how long a round waits for a worker in a broken environment. It is several times what a healthy
// call takes, and short, because a call that is stuck stays so until the environment is repaired.
const leftBehindAfter = 40 * time.Millisecond

// dispatch gives a free worker what the broker has for it.
func (c *chaosRun) dispatch(ctx context.Context, h *consumer) {
	if !h.free() || h.worker.HandleNumber == 0 {
		return
	}
	prunes := c.prunes(h.worker.Number)
	batch := c.poll(h)
	if len(batch) > 0 || prunes {
		c.start(ctx, h, batch, prunes)
	}
}

func (c *chaosRun) start(ctx context.Context, h *consumer, batch []delivery, prunes bool) {
	h.done = make(chan struct{})
	l := &loop{chaos: c, consumer: h, done: h.done}
	go goexit.Run(ctx, func() error {
		defer c.run.AddPlanToPanic()
		if prunes {
			l.prune(ctx)
		}
		if len(batch) > 0 {
			l.handle(ctx, batch)
		}
		return nil
	}, func(err error) {
		h.err = errors.Join(h.err, err)
		close(l.done)
	})
}

// call has a worker make one call. It returns nil if the worker could not make it, or learned nothing of it.
func (c *chaosRun) call(ctx context.Context, h *consumer, steps ...plan.Step) []history.Operation {
	wrongClock := c.setClock(h)
	c.run.Sandbox.Handle(h.worker.Number).SetClock(h.worker)
	called, err := c.run.Call(ctx, h.worker, steps, -1)
	if called.Operations == nil {
		if !errors.Is(err, run.ErrGivenUp) {
			h.err = errors.Join(h.err, err)
		}
		return nil
	}
	c.countFaultsOfCall(steps, called, wrongClock)
	c.addToTrace(steps...)
	return called.Operations
}

// countFaultsOfCall counts the faults that a recorded call has met.
func (c *chaosRun) countFaultsOfCall(steps []plan.Step, called run.Called, wrongClock plan.Fault) {
	for i, s := range steps {
		o := &called.Operations[i]
		if called.FaultFired || o.Unseen || o.EffectFailed || s.Fault.CrashesWorker() {
			c.countHit(s.Key, s.Fault)
		}
		if s.Cancelled {
			c.countHit(s.Key, plan.ContextCancelled)
		}
		if wrongClock != plan.NoFault {
			c.countHit(s.Key, wrongClock)
		}
		if s.Verb == model.Prune {
			c.countFired(plan.PruneRuns)
		}
	}
}

// reopenHandles opens the handles that are missing. No worker may run meanwhile, because its Prune would count the
// records of a warm-up.
func (c *chaosRun) reopenHandles(ctx context.Context) error {
	for _, h := range c.consumers {
		if h.free() {
			if _, err := c.open(ctx, h); err != nil {
				return err
			}
		}
	}
	return nil
}

// open opens a worker's handle if it has none. In a broken environment that may be impossible.
func (c *chaosRun) open(ctx context.Context, h *consumer) (bool, error) {
	if h.worker.HandleNumber != 0 {
		return true, nil
	}
	// Without faults at single requests it does not matter which call is a handle's first one.
	cold := c.broken() || c.anyBusy() || c.settings.Class == plan.ClassAtRates
	c.setClock(h)
	err := c.run.Open(ctx, h.worker, cold)
	if err != nil && c.broken() && ctx.Err() == nil {
		return false, nil
	}
	return err == nil, err
}

// waitForWorkers waits until every worker is free, stalls, or is left behind.
func (c *chaosRun) waitForWorkers(ctx context.Context) error {
	var err error
	for _, h := range c.consumers {
		for waiting := h.done != nil; waiting; {
			select {
			case <-h.done:
				h.done, waiting = nil, false
				h.stalled = h.stalledUntil > 0
			case <-time.After(leftBehindAfter):
				failed := c.checkHung(ctx, h)
				err = errors.Join(err, failed)
				if waiting = !h.hung && !c.broken(); !waiting && !h.hung {
					c.noteStuckWorker()
				}
			}
		}
	}
	return err
}

// checkHung gives a worker up if its call does not return. After a repair, reconnecting may take a while.
func (c *chaosRun) checkHung(ctx context.Context, h *consumer) error {
	if c.recovering() {
		return nil
	}
	hung, err := c.run.Hangs(ctx, h.worker.Number)
	if hung {
		h.hung, h.done = true, nil
	}
	return err
}

// resumeStalled continues the workers whose stall is over.
func (c *chaosRun) resumeStalled() {
	for _, h := range c.consumers {
		if h.stalled && (int64(h.stalledUntil) <= c.round.Load() || c.repaired.Load()) {
			h.stalledUntil, h.stalled, h.done = 0, false, make(chan struct{})
			h.wake <- h.done
		}
	}
}

// finishWorkers waits for all workers at the end, whatever the run came to.
func (c *chaosRun) finishWorkers(ctx context.Context) {
	c.repaired.Store(true)
	c.resumeStalled()
	_ = c.waitForWorkers(ctx)
}

// removeCrashed takes the handles of crashed workers away. The next round opens new ones.
func (c *chaosRun) removeCrashed() error {
	var err error
	for _, h := range c.consumers {
		if h.done != nil || h.stalled || !h.crashed {
			continue
		}
		h.crashed = false
		c.addToTrace(plan.Step{Worker: h.worker.Number, Verb: plan.CrashStep})
		err = errors.Join(err, c.run.Crash(h.worker))
	}
	return err
}

func (c *chaosRun) anyBusy() bool {
	return slices.ContainsFunc(c.consumers, func(h *consumer) bool { return h.done != nil })
}

func (c *chaosRun) allFree() bool {
	return !slices.ContainsFunc(c.consumers, func(h *consumer) bool { return !h.free() })
}

// workerErrors joins the errors of the kit or the harness that workers met.
func (c *chaosRun) workerErrors() error {
	var err error
	for _, h := range c.consumers {
		if h.done == nil && !h.stalled {
			err = errors.Join(err, h.err)
		}
	}
	return err
}
