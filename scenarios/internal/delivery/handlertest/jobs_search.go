package handlertest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file is for the schedules of a web process beside a job worker that waits at its queue. It makes them repeat, and saves starts.

// goFirst reports whether the jobs have such a process.
func (j *jobProfile) goFirst() bool {
	return j.runApart.Load() && rig.Locked(&j.mu, func() bool { return len(j.queues) > 0 })
}

// letJobsGoFirst comes before each move of a schedule. The worker takes a job at once, and chance would decide how far that job is at
// the next move. The scenes hold a job at each of its stops.
func (x *execution) letJobsGoFirst(ctx context.Context) {
	if !x.suite.jobs.goFirst() {
		return
	}
	timeout.Pause(ctx, timeout.CheckEvery) // for the reply to its pop
	x.Poll(ctx, x.areJobsAtRestAfter)
}

// warmUpRacers has each worker of a schedule handle a message before the data is restored. A client may declare its queue at its
// first use and after an error, so the same moves would meet other requests.
func (x *execution) warmUpRacers(ctx context.Context) error {
	s := x.suite
	if !s.jobs.goFirst() || !s.keepsJobWorkers() {
		return nil
	}
	steps := "w1 deliver k1; w2 deliver k2; w3 deliver k3"
	if s.isStory && len(s.Config.Events) < mostRacers {
		steps = "w1 deliver k1; w2 deliver k2; w3 deliver k2"
	}
	const tries = 3
	for try := 0; try < tries && !x.hasWarmRacers(); try++ {
		warmUp := s.newExecution(planOf(steps), x.Lane, x.mode)
		err := x.Lane.Data.Seed(ctx, warmUp.messages)
		if err == nil {
			err = errors.Join(warmUp.takeSteps(ctx), warmUp.finishCleanJobs(ctx))
		}
		for _, d := range warmUp.begun() {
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
	s.mu.Lock()
	defer s.mu.Unlock()
	isOfNoUse := func(c *consumer) bool { return c.lane != x.Lane || c.IsDead() || !c.isWarm.Load() }
	return len(slices.DeleteFunc(slices.Clone(s.idle), isOfNoUse)) >= mostRacers
}

// sparesJobWorker is [instance.Script.SparesJobs]. A job that waits for a lock has to die with its worker. The calls of a web process
// to a provider cannot be told from those of its jobs.
func (d *delivery) sparesJobWorker() bool {
	s, b := d.of.suite, d.consumer.background.Load()
	if !d.of.sparesJobWorker || !s.jobs.goFirst() || !s.keepsJobWorkers() || s.sendsHTTP || s.jobs.outlastsCutOff.Load() {
		return false
	}
	return !rig.Locked(&s.jobs.mu, b.awaitsAnyReply)
}

// rejoinsWithin is about what a start takes.
const rejoinsWithin = 2 * time.Second

// rejoin reports whether another plan can use a web process that was cut off. One that keeps trying gets real crashes from then on.
func (x *execution) rejoin(ctx context.Context, i *instance.Instance) bool {
	x.hasKeptWorker = true
	hasAnswered := i.Rejoin(ctx, rejoinsWithin+2*x.suite.takes)
	x.suite.jobs.outlastsCutOff.CompareAndSwap(false, !hasAnswered)
	return hasAnswered
}
