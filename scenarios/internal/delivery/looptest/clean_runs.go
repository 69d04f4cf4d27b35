package looptest

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file delivers messages without faults, so that the oracle learns the right results of the watching queries.

// cleanRunsIn lets the oracle make its clean deliveries in a lane.
func (s *suite) cleanRunsIn(l *rig.Lane) rig.Clean {
	return func(ctx context.Context, n int, order []int, pause time.Duration) (observe.Result, error) {
		return s.runClean(ctx, l, n, order, pause)
	}
}

// cleanPlan has messages and no steps.
func cleanPlan(messages int) *plan.Plan {
	return &plan.Plan{Tier: plan.Loop, Zones: []int{0}, Keys: make([]model.Key, messages)}
}

// runClean implements [observe.Oracle.Clean].
func (s *suite) runClean(ctx context.Context, l *rig.Lane, n int, order []int, pause time.Duration) (result observe.Result, err error) {
	// Each time the messages lie at another place. So a stored offset is masked, and a stored partition is refused.
	s.watch.cleanRuns++
	p := cleanPlan(n)
	partition := s.watch.cleanRuns % s.partitions()
	p.Steps = []plan.Step{{Verb: plan.PublishStep, Partition: partition}}
	x := s.newExecution(p, mode{lane: l, firstOffset: int64(1 + s.watch.cleanRuns)})
	if err := x.seedBatch(ctx, n); err != nil {
		return nil, err
	}
	read := func(ctx context.Context) (err error) {
		result, err = l.Data.Read(ctx, x.batch)
		return err
	}
	if len(order) == 0 {
		err = read(ctx)
		return result, err
	}
	phases := []phase{x.skipOffsets, x.startAll, x.waitForDeclaration}
	for _, k := range order {
		next := func(ctx context.Context) error { return x.deliverCleanly(ctx, x.messages[k-1], partition) }
		if k == observe.Pause {
			next = func(ctx context.Context) error {
				if err := x.Age(ctx, pause); err != nil {
					return observe.NotAged{Err: err}
				}
				return l.Data.CleanUp(ctx)
			}
		} else if len(order) == 1 && !s.isLearned {
			next = x.learningTables(next)
		}
		phases = append(phases, next)
	}
	err = x.run(ctx, append(phases, func(ctx context.Context) error {
		x.killAll()
		return errors.Join(x.closeAll(ctx), read(ctx)) // the plan's end restores aged data
	})...)
	if err == nil && result == nil {
		err = read(ctx)
	}
	return result, err
}

// learningTables wraps a clean delivery. It learns which watched tables the delivery writes, and whether it sends the id.
func (x *execution) learningTables(deliver phase) phase {
	return func(ctx context.Context) error {
		watched, err := x.WatchedTables(ctx, func() error { return deliver(ctx) })
		x.Mu.Lock()
		defer x.Mu.Unlock()
		x.suite.watch.tables = watched
		if !x.hasBegun() {
			x.suite.watch.sendsNoIDs = true
		}
		return err
	}
}

// deliverCleanly publishes a message, and waits until the result has changed and the loop is done with it. A commit alone does not say
// that: it may come before the work, or seconds later.
func (x *execution) deliverCleanly(ctx context.Context, m *message, partition int) error {
	before, err := x.Lane.Data.Read(ctx, x.batch)
	if err = errors.Join(err, x.publish(ctx, m, m.Outgoing, partition)); err != nil {
		return err
	}
	changed, isPassed, err := x.waitForChange(ctx, m, before)
	if err != nil {
		return err
	}
	failure := rig.Locked(&x.Mu, x.alwaysFails)
	switch {
	case changed || ctx.Err() != nil:
	case x.Aged() > 0 && !isPassed:
		return observe.ErrRefused
	case x.Aged() > 0:
		// On old data, a message may rightly change nothing.
	case failure != nil:
		return x.suite.Errorf("%w", failure)
	case !isPassed:
		reason := cmp.Or(x.joinProblem(), "can it read the messages of this test? Give it your own format with the option Body")
		return x.suite.Errorf("your loop has neither changed the watched data nor acknowledged the message: %s", reason)
	}
	return ctx.Err()
}

// waitForChange waits until the loop is done with a clean message. It reports whether the result differs from the one
// before, and whether the message is committed.
func (x *execution) waitForChange(ctx context.Context, m *message, before observe.Result) (changed, isPassed bool, err error) {
	deferred := x.suite.Config.DeferredWork
	limit := x.suite.Config.Recovery() + deferred
	mayRefuse := !x.suite.isLearned || x.Aged() > 0
	var nextReadAt time.Duration
	for w := timeout.NewStopwatch(); ctx.Err() == nil && w.Total < limit; timeout.Pause(ctx, timeout.CheckEvery) {
		x.Mu.Lock()
		w.Tick(x.lastRequestAt)
		isPassed = m.isPassedIn(x.committed)
		isIdle := x.isIdle()
		refuses := mayRefuse && w.Total > x.startTimeout(firstMessageTimeout)+deferred
		givesUp := x.keepsReturning() || refuses
		x.Mu.Unlock()

		if !changed && w.Total > nextReadAt {
			now, err := x.Lane.Data.Read(ctx, x.batch)
			if err != nil {
				return false, false, err
			}
			changed = !now.Equal(before)
			nextReadAt = w.Total + min(w.Total, quietPeriod)
		}

		isIdleFor := func(d time.Duration) bool { return isIdle && w.Quiet > d }
		var isOver bool
		if changed {
			isOver = (isPassed && isIdleFor(commitTimeout/2)) || isIdleFor(2*quietPeriod)
		} else {
			isOver = givesUp || (isPassed && isIdleFor(time.Second+deferred))
		}
		if isOver {
			break
		}
	}
	return changed, isPassed, nil
}
