package handlertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds out what makes another worker finish the job of a crashed one.

// rungs are the times by which the kit ages the data while it waits for a job. Each outlasts some usual leases and back-offs. The last
// one is for the back-off of a job that a sweeper has just found.
func rungs() []time.Duration {
	return []time.Duration{2 * time.Second, 70 * time.Second, 6 * time.Minute, 66 * time.Minute, 70 * time.Second}
}

// crashedJob is what became of a job whose worker crashed.
type crashedJob struct {
	stop   int
	aged   time.Duration // the data, until the job was done
	isDone bool
	// isAccepted says that the job stayed undone, and that a risk of the test excuses that.
	isAccepted bool
}

func (c crashedJob) isDoneAtOnce() bool { return c.isDone && c.aged == 0 }

// measureOwnTimes crashes a job at its first claim. If no worker finishes it, the scenes will show that.
func (s jobWorkload) measureOwnTimes(ctx context.Context) error {
	activity.Of(ctx).Enter("measuring the lease of a job")
	const forward, backward = 1, -1
	job, err := s.findClaimOfJob(ctx, 2, forward)
	if err == nil && job.isAccepted { // such a queue may record the job after it has popped it, and then run it twice
		job, err = s.findClaimOfJob(ctx, s.jobs.first, backward)
	}
	if err == nil && !job.isDone {
		job, err = s.tryStarts(ctx, job)
	}
	if err != nil || !job.isDone || job.aged == 0 {
		return err
	}
	s.jobs.lease = job.aged
	s.Observe("lease of a job: at most " + observe.Short(job.aged))
	return s.learnTakeover(ctx, job.stop)
}

// findClaimOfJob crashes a job at one stop after another, until it is not done at once.
func (s jobWorkload) findClaimOfJob(ctx context.Context, stop, direction int) (job crashedJob, err error) {
	job.isDone = true
	for ; 2 <= stop && stop <= s.jobs.first && job.isDoneAtOnce() && err == nil; stop += direction {
		job, err = s.probeJob(ctx, stop, 0)
	}
	return job, err
}

// takenOver returns the steps in which a job crashes with its claim, the message comes again with some more words, and the lease ends.
func (s jobWorkload) takenOver(again string) string {
	return fmt.Sprintf("%s; w2 deliver k1%s; clock by=%v; w1 continue", s.story(atJob(plan.Crash, s.jobs.crashesAt)), again, s.jobs.lease)
}

// learnTakeover crashes a job at its effect, where it has all its claims, or else at the first stop with one.
func (s jobWorkload) learnTakeover(ctx context.Context, claimed int) error {
	j := &s.jobs
	j.crashesAt = max(claimed, 1+slices.IndexFunc(j.stops[:j.first], func(stop jobStop) bool { return stop.isEffect }))
	return s.execute(ctx, planOf(s.takenOver("")), s.quickly(), func(_ context.Context, x *execution) error {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.takeover = nil
		for _, stop := range x.passed[x.agedAt:] {
			if countOf(j.takeover, stop.kind) == 0 {
				j.takeover = append(j.takeover, stop)
			}
		}
		return nil
	})
}

// tryStarts is for a sweeper that runs when its worker starts, and then by a slow timer. It waits for that timer once, unless the test
// accepts the loss of the job.
func (s jobWorkload) tryStarts(ctx context.Context, undone crashedJob) (crashedJob, error) {
	j := &s.jobs
	j.needsStart = !s.isOneProcess
	job, err := s.probeJob(ctx, undone.stop, 0)
	j.needsStart = false
	if err != nil || !job.isDone {
		return undone, err
	}
	if undone.isAccepted {
		j.needsStart = true
		s.Observe("a worker that starts takes up the job of a crashed one, so the kit started one whenever time had passed")
		return job, nil
	}
	j.lease = job.aged
	s.SayWaiting(s.jobPatience(), "a sweeper takes up the job of a crashed worker")
	swept, err := s.probeJob(ctx, job.stop, s.jobPatience())
	switch {
	case swept.isDone:
		s.Observe("a slow sweeper took up the job of a crashed worker; the kit waited for it once, and then started another worker in its place")
	case err == nil && s.Config.Loop.Recovery == 0: // there is a sweeper, and the test does not say how often it runs
		s.Undecided(fmt.Sprintf("the job of a crashed worker stayed undone for %s, until another worker started. It is lost if you only sweep at the start; "+
			"say with RecoversWithin how often you sweep, or give the sweeper to the database with Cleanup", observe.Short(s.jobPatience())))
	default:
		j.lease = 0
		return undone, err
	}
	j.needsStart = true
	return job, err
}

func (s jobWorkload) probeJob(ctx context.Context, stop int, patience time.Duration) (job crashedJob, err error) {
	m := s.quickly().forPurpose(measuringJobLease)
	m.patience = patience
	job.stop = stop
	err = s.execute(ctx, planOf(s.story(atJob(plan.Crash, stop))), m, func(ctx context.Context, x *execution) (err error) {
		job.isDone, err = x.compare(ctx)
		job.aged = x.Aged()
		job.isAccepted = !job.isDone && x.NeedsRisk()
		return err
	})
	return job, err
}

// jobPatience outlasts a sweeper that runs once a minute, unless the test sets another time.
func (s *suite) jobPatience() time.Duration {
	const everyMinute = 65 * time.Second
	if d := s.Config.Loop.Recovery; d > 0 {
		return max(d, s.Config.DeferredWork)
	}
	return max(everyMinute, s.Config.DeferredWork)
}
