package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is the [handover] of job workers. One that runs in the test's process ends with its plan. A real process takes seconds
// to start, so the next plan may get it.

// mostWorkersInSchedule counts the two racers, and the worker that has made their start state.
const mostWorkersInSchedule = 3

func (s *suite) keepsJobWorkers() bool {
	return s.workers.canKeepJobWorkers && !s.workers.isOneProcess && s.Allowed().Has(playscenes.KeptJobWorkers)
}

// tryKeepingWorkers checks that a kept worker does a job on restored data, as a new one does.
func (s *suite) tryKeepingWorkers(ctx context.Context) error {
	if !s.keepsJobWorkers() {
		return nil
	}
	for range 2 { // the second plan gets the worker of the first one
		o, err := s.play(ctx, s.workload.firstScene(), s.quickly())
		if err != nil {
			return err
		}
		if o.Violated() || o.Log.Has(model.HandlerError) || o.Log.Has(model.WorkerCrashed) {
			return s.keepNoWorkers(ctx)
		}
	}
	return nil
}

// tryKeepingForOracle is [observe.Oracle.TryUsedWorker]. The oracle would learn wrong results from a worker that remembers
// the id of a row from before a restore.
func (s *suite) tryKeepingForOracle(ctx context.Context, isUsual func(observe.Result) bool) error {
	if !s.keepsJobWorkers() {
		return nil
	}
	works := false
	err := s.execute(ctx, planOfClean(1), s.quickly(), func(ctx context.Context, x *execution) error {
		result, err := x.deliverCleanly(ctx, []int{1}, 0)
		works = err == nil && isUsual(result)
		return err
	})
	if works || (err != nil && !errors.Is(err, observe.ErrRefused)) {
		return err
	}
	return s.keepNoWorkers(ctx)
}

func (s *suite) keepNoWorkers(ctx context.Context) error {
	s.workers.canKeepJobWorkers = false
	s.Observe("each plan got new workers, because one that had done a job failed on restored data")
	return s.closeIdle(ctx, s.First)
}

// leaveJobWorkers plays a clean plan, so that a control run finds workers that have been kept.
func (s *suite) leaveJobWorkers(ctx context.Context, m mode) error {
	m = m.onNewWorkers()
	m.keepsNewWorkers = true
	return s.execute(ctx, planOf(s.story("")+"; w2 deliver k1"), m, func(ctx context.Context, x *execution) error {
		_, err := x.compare(ctx)
		return err
	})
}

// negligibleStart is zero, because the kit cannot see when a job worker is ready, so each start may be slow.
func (deferredWork) negligibleStart() time.Duration { return 0 }

// keepsToItsPlan is false, because a job worker takes each job of its queue.
func (deferredWork) keepsToItsPlan() bool { return false }

// releaseFirst ends the worker, because it would take the jobs of a plan.
func (s deferredWork) releaseFirst(ctx context.Context, c *consumer) error {
	if c.HasProcesses() { // a process without a port counts as ready at once, and may still be creating its tables
		timeout.Pause(ctx, s.jobs.IdleTime())
	}
	if err := c.Close(ctx); err != nil {
		return err
	}
	jobs.OutlastStart(ctx, c.lane.Data)
	return nil
}

// tryRestore leaves that to [suite.tryKeepingWorkers], which needs to know when a job is done.
func (deferredWork) tryRestore(context.Context) error { return nil }

// watchJobs follows a consumer from its start, because it may work before its first delivery.
func (s deferredWork) watchJobs(ctx context.Context, x *execution, c *consumer, worker int) {
	x.jobConsumers.Store(c.jobs, c)
	x.jobs.Follow(ctx, c.jobs, worker, s.times.outage())
	c.execution.Store(x)
}

// survivesLostConnection keeps a consumer whose job worker is another process, which has noticed nothing. The handler may still
// have that connection in its pool, as a revived one may.
func (s deferredWork) survivesLostConnection(c *consumer) bool {
	if !c.isRevived {
		c.isRevived = s.jobs.RunApart() && s.keepsJobWorkers()
	}
	return c.isRevived
}

// idleUntilNextPlan holds the requests of the job worker until the next plan.
func (s deferredWork) idleUntilNextPlan(ctx context.Context, x *execution, c *consumer) bool {
	if x.purpose == probingConnections { // nobody knows yet when a job is done
		return false
	}
	return s.keepsJobWorkers() && x.jobs.HoldForNextPlan(ctx, c.jobs)
}

func (deferredWork) prepare(ctx context.Context, x *execution) error {
	err := x.closeSurplus(ctx)
	if x.purpose == searching {
		err = errors.Join(err, x.warmUpRacers(ctx))
	}
	return err
}

// canTake reports whether an idle consumer fits the plan.
func (x *execution) canTake(c *consumer) bool {
	return c.lane == x.Lane && c.pool == x.Pool && !c.IsDead()
}

// closeSurplus ends the idle workers that a plan does not take before its first delivery. They would take its jobs unseen, because
// a blocking poll waits at the server.
func (x *execution) closeSurplus(ctx context.Context) error {
	s := x.suite
	room := x.roomForKeptWorkers()
	var surplus []*consumer
	s.workers.mu.Lock()
	s.workers.idle = slices.DeleteFunc(s.workers.idle, func(c *consumer) bool {
		if c.lane != x.Lane {
			return false
		}
		if room > 0 && x.canTake(c) {
			room--
			return false
		}
		surplus = append(surplus, c)
		return true
	})
	s.workers.mu.Unlock()

	var errs []error
	for _, c := range surplus {
		errs = append(errs, c.Close(ctx))
	}
	return errors.Join(errs...)
}

func (x *execution) roomForKeptWorkers() int {
	switch {
	case !x.suite.keepsJobWorkers() || !x.may(playscenes.KeptJobWorkers) || x.jobs.BreaksClaim():
		return 0
	case x.purpose == searching: // schedules with two and with three workers alternate
		return max(x.workersAtFirst(), mostWorkersInSchedule)
	}
	return x.workersAtFirst()
}

// workersAtFirst counts those that [execution.takeSteps] starts. A plan without steps gets them later, and has at least one.
func (x *execution) workersAtFirst() int {
	if x.purpose == probingConnections {
		return len(x.consumers)
	}
	indexes := map[int]bool{}
	for i := range x.Plan.Steps {
		step := &x.Plan.Steps[i]
		if step.Point == plan.InJob {
			return len(x.consumers)
		}
		if step.Verb == model.Deliver {
			indexes[x.consumerIndex(step)] = true
		}
	}
	return max(len(indexes), 1)
}

// adoptIdle adds the remaining idle workers to a schedule, so that the kit sees the jobs that they take.
func (s deferredWork) adoptIdle(ctx context.Context, x *execution) error {
	if x.purpose != searching {
		return nil
	}
	hasIdle := func() bool { return slices.ContainsFunc(s.workers.idle, x.canTake) }
	for rig.Locked(&s.workers.mu, hasIdle) {
		if _, err := x.start(ctx, len(x.usedConsumers)+1, 0); err != nil {
			return err
		}
	}
	return nil
}

// warmUpRacers has each worker of a schedule handle a message before the data is restored. A client may declare its queue at its
// first use and after an error, so the same moves would meet other requests.
func (x *execution) warmUpRacers(ctx context.Context) error {
	const tries = 3
	s := x.suite
	if !s.jobs.WaitAtQueue() || !s.keepsJobWorkers() {
		return nil
	}
	steps := fmt.Sprintf("w1 deliver k1; w2 deliver k2; w3 deliver k%d", min(mostWorkersInSchedule, s.input.mostMessages))
	for try := 0; try < tries && !x.hasWarmRacers(); try++ {
		warmUp := s.newExecution(planOf(steps), x.Lane, x.mode)
		err := x.Lane.Data.Seed(ctx, warmUp.messages)
		if err == nil {
			err = errors.Join(warmUp.takeSteps(ctx), warmUp.finishCleanJobs(ctx))
		}
		for _, d := range warmUp.begunDeliveries() {
			d.consumer.isWarm.Store(d.did(model.Acknowledged))
		}
		if err = errors.Join(err, warmUp.end(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (x *execution) hasWarmRacers() bool {
	s := x.suite
	s.workers.mu.Lock()
	defer s.workers.mu.Unlock()
	warm := 0
	for _, c := range s.workers.idle {
		if c.lane == x.Lane && !c.IsDead() && c.isWarm.Load() {
			warm++
		}
	}
	return warm >= mostWorkersInSchedule
}

func (x *execution) finishCleanJobs(ctx context.Context) error {
	if !x.suite.keepsJobWorkers() {
		return nil
	}
	return x.jobs.FinishCleanJobs(ctx)
}

// sparesJobWorker is [instance.Script.SparesJobs].
func (d *delivery) sparesJobWorker() bool {
	s := d.execution.suite
	if !d.execution.sparesJobWorker || !s.jobs.WaitAtQueue() || !s.keepsJobWorkers() {
		return false
	}
	if s.clean.sendsHTTP { // the calls of a web process to a provider cannot be told from those of its jobs
		return false
	}
	return d.consumer.jobs.CanOutliveCrash()
}
