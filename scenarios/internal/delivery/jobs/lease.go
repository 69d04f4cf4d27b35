package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds out what makes another worker finish the job of a crashed one.

// crashedJob is what became of a job whose worker crashed.
type crashedJob struct {
	stop   int
	aged   time.Duration // the data, until the job was done
	isDone bool
	delay  time.Duration // see [Tracker.delayAfterCrash]
	// isAccepted says that the job stayed undone, and that a risk of the test excuses that.
	isAccepted bool
}

// lease is zero if the job was done at once.
func (job crashedJob) lease() time.Duration {
	if job.aged == 0 && job.delay > instance.DefaultPatience {
		return max(shortLease, job.delay.Truncate(time.Second)+time.Second)
	}
	return job.aged
}

// delayAfterCrash is by how much the work after a crash has taken longer than the polls and a clean job explain.
func (t *Tracker) delayAfterCrash() time.Duration {
	var crashedAt, workedAt time.Duration
	for _, e := range t.run.Recorded("", 0).Events {
		switch e.What {
		case deliverylog.WorkerCrashed:
			crashedAt = e.At
		case deliverylog.Statement:
			workedAt = e.At
		}
	}
	if crashedAt == 0 {
		return 0
	}
	p := t.profile
	p.mu.Lock()
	defer p.mu.Unlock()
	usual := 2 * p.pollIntervals()[p.claim]
	for _, s := range p.stops[:p.stopsPerJob] {
		usual += s.after
	}
	return workedAt - crashedAt - usual
}

// afterClaim is the first stop at which a job can hold anything.
const afterClaim = 2

const unknownLease = "a job that outlasts its lease, because no sweeper took up a crashed job right after the kit had aged the data; " +
	"let your sweeper run more often in the test, or give it to the database with Cleanup"

const noTakeover = "not tried after a job's lease has ended, because no worker took the job up then"

// MeasureLease crashes a job as soon as it has a lease. If no worker finishes that job, the scenes will show whether it is lost
// or only waits for a slow timer. No scene can end its lease then.
func (p *Profile) MeasureLease(ctx context.Context) error {
	if !p.hasJobs() {
		return nil
	}
	activity.Of(ctx).Enter("measuring the lease of a job")
	p.groups.areJudged = true
	if len(p.stops) == 0 {
		return p.learnRecovery(ctx)
	}
	const forward, backward = 1, -1
	job, err := p.findLease(ctx, afterClaim, forward)
	if err == nil && job.isAccepted { // such a queue may record the job after it has popped it, and then run it twice
		job, err = p.findLease(ctx, p.stopsPerJob, backward)
	}
	if err == nil && !job.isDone {
		job, err = p.findSweepAtStart(ctx, job)
	}
	if err != nil {
		return err
	}
	isUnknown := !job.isDone && !job.isAccepted
	p.rig.UntestedIf(isUnknown, unknownLease)
	if isUnknown {
		p.rig.LeaveUntried(model.ExpiredLease, "the kit could not measure the lease of a job")
		p.rig.QualifyEachCause(noTakeover)
	}
	if !job.isDone || job.lease() == 0 {
		return nil
	}
	p.lease = job.lease()
	p.firstWithLease = job.stop
	p.rig.Measured("lease of a job: at most " + observe.Short(p.lease))
	return errors.Join(p.askForShorterLease(ctx), p.learnTakeover(ctx, job.stop))
}

// findLease crashes a job at one stop after another, until it is not done without ageing. If each is, the result is the first one
// that has waited for a lease in real time.
func (p *Profile) findLease(ctx context.Context, from, direction int) (crashedJob, error) {
	delayed := crashedJob{isDone: true}
	for stop := from; afterClaim <= stop && stop <= p.stopsPerJob; stop += direction {
		job, err := p.crashJob(ctx, stop, 0)
		if err != nil || !job.isDone || job.aged > 0 {
			return job, err
		}
		if delayed.lease() == 0 {
			delayed = job
		}
	}
	return delayed, nil
}

func (p *Profile) crashJob(ctx context.Context, stop int, patience time.Duration) (crashedJob, error) {
	return p.crashJobIn(ctx, stop, Mode{Purpose: MeasuringLease, Patience: patience})
}

// AskForLease returns the question whether the lease of a job is still the measured one, if a job has a lease.
func (p *Profile) AskForLease(ctx context.Context) []rig.TimeQuestion {
	if p.lease == 0 {
		return nil
	}
	return []rig.TimeQuestion{func() (wrong string, err error) {
		job, err := p.crashJobIn(ctx, p.firstWithLease, Mode{Purpose: MeasuringLease, NewSessions: true})
		switch {
		case !job.isDone:
			wrong = "the lease of a job ends late"
		case job.lease() == 0 && p.lease > shortLease: // a short one may end in real time
			wrong = "the lease of a job ends early"
		}
		return wrong, err
	}}
}

func (p *Profile) crashJobIn(ctx context.Context, stop int, m Mode) (crashedJob, error) {
	job := crashedJob{stop: stop}
	crash := planOf(p.test.Story(faultAt(plan.Crash, stop)))
	err := p.test.Probe(ctx, crash, m, func(ctx context.Context, t *Tracker) (err error) {
		job.isDone, err = t.execution.Compare(ctx)
		job.aged = t.run.Aged()
		job.delay = t.delayAfterCrash()
		job.isAccepted = !job.isDone && t.run.NeedsRisk()
		return err
	})
	return job, err
}

// findSweepAtStart is for a sweeper that runs when its worker starts, and then by a slow timer. The kit waits for that timer once,
// unless the test accepts the loss of the job. After that, each plan starts a worker in the timer's place.
func (p *Profile) findSweepAtStart(ctx context.Context, undone crashedJob) (crashedJob, error) {
	p.sweepsAtStart = !p.test.IsOneProcess()
	afterStart, err := p.crashJob(ctx, undone.stop, 0)
	p.sweepsAtStart = false
	if err != nil || !afterStart.isDone {
		return undone, err
	}
	if undone.isAccepted {
		p.sweepsAtStart = true
		p.rig.Observe("a worker that starts takes up the job of a crashed one, so the kit started one whenever time had passed")
		return afterStart, nil
	}

	p.lease = afterStart.aged
	p.sayWaiting("the job of a crashed worker stayed undone until another worker started.")
	byTimer, err := p.crashJob(ctx, afterStart.stop, p.SweeperTimeout())
	switch {
	case byTimer.isDone:
		p.rig.Observe("a slow sweeper took up the job of a crashed worker; " +
			"the kit waited for it once, and then started another worker in its place")
	case err == nil && p.rig.Config.Loop.Recovery == 0: // there is a sweeper, and the test does not say how often it runs
		p.rig.Undecided(note.SlowSweeper, fmt.Sprintf("the job of a crashed worker stayed undone for %s, until another worker started. "+
			"It is lost if you only sweep at the start; "+
			"say with RecoversWithin how often you sweep, or give the sweeper to the database with Cleanup", observe.Short(p.SweeperTimeout())))
	default:
		p.lease = 0
		return undone, err
	}
	p.sweepsAtStart = true
	return afterStart, err
}

// learnTakeover crashes a job at its effect, where it has all its claims, or else at the first stop with a lease.
func (p *Profile) learnTakeover(ctx context.Context, firstWithLease int) error {
	effect := 1 + slices.IndexFunc(p.stops[:p.stopsPerJob], func(s stop) bool { return s.isEffect })
	p.crashStop = max(firstWithLease, effect)
	if err := p.watchTakeover(ctx); err != nil || p.takeover != nil {
		return err
	}

	// A slow timer has fired by chance while the kit measured the lease. No scene can count on that, so a start takes its place.
	if !p.sweepsAtStart && !p.test.IsOneProcess() {
		p.sweepsAtStart = true
		if err := p.watchTakeover(ctx); err != nil || p.takeover != nil {
			return err
		}
		p.sweepsAtStart = false
	}
	p.rig.QualifyEachCause(noTakeover)
	return nil
}

// watchTakeover notes the stops that follow the end of the lease.
func (p *Profile) watchTakeover(ctx context.Context) error {
	return p.test.Probe(ctx, planOf(p.takeoverSteps("")), Mode{}, func(_ context.Context, t *Tracker) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.takeover = eachKindOnce(t.passed[t.passedBeforePause:])
		return nil
	})
}

func eachKindOnce(stops []stop) (first []stop) {
	for _, s := range stops {
		if countOf(first, s.kind) == 0 {
			first = append(first, s)
		}
	}
	return first
}

// takeoverSteps crash a job that has its lease, and end the lease. In between, another message carries the fault in moreWords, because
// the job of a duplicate could do the work, and leave none for the takeover.
func (p *Profile) takeoverSteps(moreWords string) string {
	crash := p.test.Story(faultAt(plan.Crash, p.crashStop))
	return fmt.Sprintf("%s; w2 deliver k2%s; clock by=%v", crash, moreWords, p.lease)
}
