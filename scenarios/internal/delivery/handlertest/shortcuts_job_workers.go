package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is the shortcut [playscenes.KeptJobWorkers]. A job worker that runs in the test's process ends with its plan. A real
// process takes seconds to start, so the next plan may get it.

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
		o, err := s.play(ctx, s.firstScene(), s.quickly())
		if err != nil {
			return err
		}
		if o.Violated() || o.Log.Has(deliverylog.HandlerError) || o.Log.Has(deliverylog.WorkerCrashed) {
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
	if works {
		return err
	}
	hasWorkerFailed := errors.Is(err, observe.ErrRefused) || errors.Is(err, errCleanDisagree)
	if err != nil && !hasWorkerFailed {
		return err
	}
	return s.keepNoWorkers(ctx)
}

func (s *suite) keepNoWorkers(ctx context.Context) error {
	s.workers.canKeepJobWorkers = false
	s.Observe("each plan got new workers, because one that had done a job failed on restored data")
	return s.closeIdle(ctx, s.First)
}

// createKeptWorkers plays a clean plan, so that a control run finds workers that have been kept.
func (s *suite) createKeptWorkers(ctx context.Context, m mode) error {
	m = m.onNewWorkers()
	m.keepsNewWorkers = true
	return s.execute(ctx, planOf(s.story("")+"; w2 deliver k1"), m, func(ctx context.Context, x *execution) error {
		_, err := x.compare(ctx)
		return err
	})
}

// survivesLostConnection reports whether a later plan may get a consumer whose handler has lost a connection. A job worker in
// another process has noticed nothing, and is worth keeping.
func (s *suite) survivesLostConnection() bool { return s.keepsJobWorkers() && s.jobs.RunApart() }

// prepareKeptWorkers deals with the idle job workers before the data is restored for a plan. Some may be idle
// even if the shortcut has been forbidden since.
func (x *execution) prepareKeptWorkers(ctx context.Context) error {
	if !x.suite.workers.canKeepJobWorkers {
		return nil
	}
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
	room := x.roomForKeptWorkers()
	return x.suite.closeIdleIf(ctx, func(c *consumer) bool {
		if room > 0 && x.canTake(c) {
			room--
			return false
		}
		return c.lane == x.Lane
	})
}

func (x *execution) roomForKeptWorkers() int {
	switch {
	case !x.suite.keepsJobWorkers() || !x.may(playscenes.KeptJobWorkers) || x.jobs.BreaksClaim():
		return 0
	case x.purpose == searching: // schedules with two and with three workers alternate
		return max(x.initialWorkerCount(), mostWorkersInSchedule)
	}
	return x.initialWorkerCount()
}

// initialWorkerCount counts the workers that [execution.takeSteps] starts. A plan without steps gets them later, and has at least one.
func (x *execution) initialWorkerCount() int {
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

// adoptKeptWorkers adds the remaining idle job workers to a schedule, so that the kit sees the jobs that they take.
func (x *execution) adoptKeptWorkers(ctx context.Context) error {
	s := x.suite
	if !s.workers.canKeepJobWorkers || x.purpose != searching {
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
			d.consumer.isWarm.Store(d.did(deliverylog.Acknowledged))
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
