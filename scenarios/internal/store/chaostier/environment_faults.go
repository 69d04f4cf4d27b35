package chaostier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// environmentFault breaks something for all workers, or for one, from one moment to another.
type environmentFault struct {
	step       plan.Step
	until      int // the round in which it ends
	from, to   int64
	repair     func(ctx context.Context) error
	repairedAt time.Time
	// breaksCalls says that calls may fail or hang by it. Faults of clocks and of the broker do not do that.
	breaksCalls bool
	stuckWorker bool // a worker was left behind while it was active
	fired       bool // of the network: it has changed some traffic
	outage      outage
	detail      string // for people
	period      int    // its number in the history; 0: no call has met it
}

// injectFaults begins the faults of this round. Those of the server wait for the round's first call, so that they hit
// calls in progress; the returned function waits for them.
func (c *chaosRun) injectFaults(ctx context.Context) (wait func() error, err error) {
	var all sync.WaitGroup
	var mu sync.Mutex
	var failed error
	roundOver, first := make(chan struct{}), c.firstCall.Load()
	abort := func(err error) (func() error, error) {
		close(roundOver)
		all.Wait()
		return nil, errors.Join(err, failed)
	}
	for _, s := range c.byRound[c.round.Load()] {
		f := &environmentFault{step: s, until: s.Round + max(s.Rounds, 1), from: c.run.Log.Next()}
		c.environment = append(c.environment, f)
		if !s.Fault.OfServer() || c.run.Sandbox.Target.Upstream == "" {
			if err := c.begin(ctx, f); err != nil {
				return abort(err)
			}
			continue
		}
		f.breaksCalls = true
		c.run.BeginOutage()
		c.active.Add(1)                       // from now on, because a call in progress may meet it
		if s.Fault == plan.ServerFailedOver { // the replica must miss the round's first write, too
			if err := c.breakServer(ctx, f); err != nil {
				return abort(err)
			}
			continue
		}
		all.Go(func() {
			select {
			case <-first.sent:
			case <-roundOver:
			}
			if err := c.breakServer(ctx, f); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed = errors.Join(failed, err)
			}
		})
	}
	return func() error {
		close(roundOver)
		all.Wait()
		return failed
	}, nil
}

// begin starts a fault of a clock, the broker, the network or an embedded store.
func (c *chaosRun) begin(ctx context.Context, f *environmentFault) error {
	s := &f.step
	switch {
	case s.Fault == plan.PruneRuns: // the worker does it in its own loop
		return nil
	case s.Fault == plan.ClockJumped:
		c.countFired(s.Fault)
		return c.advance(ctx, s.By)
	case s.Fault.OfServer():
		return c.reopenEmbedded(ctx, s.Fault)
	case s.Fault.OfNetwork():
		return c.breakNetwork(f)
	case s.Fault == plan.Reordered:
		c.reorder(f)
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	w := s.Worker - 1
	repair := func() {}
	switch s.Fault {
	case plan.ClockSkewed:
		c.skews[w] = s.By
		repair = func() { c.skews[w] = 0 }
	case plan.ClockFrozen:
		c.frozen[w] = c.run.Now()
		repair = func() { c.frozen[w] = notFrozen }
	default:
		return fmt.Errorf("chaostier: %q is not a fault of the environment", s.Fault)
	}
	f.repair = func(context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		repair()
		return nil
	}
	return nil
}

// reorder lets the broker deliver its newest message first. That changes something only if several are ready.
func (c *chaosRun) reorder(f *environmentFault) {
	c.broker.Reorder(func(ready int) int {
		if ready > 1 {
			c.countFired(plan.Reordered)
		}
		return ready - 1
	})
	f.repair = func(context.Context) error {
		c.broker.Reorder(nil)
		return nil
	}
}

// prunes reports whether a worker has to prune in this round.
func (c *chaosRun) prunes(number int) bool {
	return slices.ContainsFunc(c.byRound[c.round.Load()], func(s plan.Step) bool { return s.Fault == plan.PruneRuns && s.Worker == number })
}

// broken reports whether an active fault may break calls.
func (c *chaosRun) broken() bool { return c.active.Load() > 0 }

// recovering reports whether workers may still be reconnecting after a repair.
func (c *chaosRun) recovering() bool {
	return time.Since(time.Unix(0, c.repairedAt.Load())) < run.RecoveryTime
}

// repairDue ends the faults whose last round is over.
func (c *chaosRun) repairDue(ctx context.Context) error {
	return c.repair(ctx, func(f *environmentFault) bool { return int64(f.until) <= c.round.Load() })
}

// repairAll ends every fault.
func (c *chaosRun) repairAll(ctx context.Context) error {
	err := c.repair(ctx, func(*environmentFault) bool { return true })
	c.repaired.Store(true)
	return err
}

func (c *chaosRun) repair(ctx context.Context, due func(*environmentFault) bool) error {
	var err error
	for _, f := range c.environment {
		if f.to != 0 || !due(f) {
			continue
		}
		if f.repair != nil {
			err = errors.Join(err, f.repair(ctx))
		}
		f.to, f.repairedAt = c.run.Log.Next(), time.Now()
		if f.breaksCalls {
			c.run.EndOutage()
			c.repairedAt.Store(f.repairedAt.UnixNano())
		}
	}
	return err
}
