package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// After a fault, a right queue may need hours: a lease has to end, a sweeper has to run, and a back-off has to pass. So the kit ages
// the data in steps, and gives the workers a turn after each.

// Each of these steps outlasts some usual leases and back-offs.
const (
	shortLease   = 2 * time.Second
	commonLease  = 36 * time.Second
	firstBackOff = 70 * time.Second
	usualLease   = 6 * time.Minute
	longLease    = 66 * time.Minute
)

// mostBackOffs ends the ageing for a job that fails again and again.
const mostBackOffs = 3

// Progress is how far the deferred work has come.
type Progress int

const (
	// Lacking says that an effect is missing.
	Lacking Progress = iota
	// Surplus says that the data shows too much, as it may in the middle of a job.
	Surplus
	// Done says that the data is right.
	Done
)

// DoneIf returns [Lacking] otherwise.
func DoneIf(isDone bool) Progress {
	if isDone {
		return Done
	}
	return Lacking
}

// Settle calls look until the work is done or its time is over. If a job is still missing after a fault, overdue says how long the
// kit has waited.
func (t *Tracker) Settle(ctx context.Context, look func() (Progress, error)) (overdue string, err error) {
	if !t.profile.hasJobs() {
		_, err := look()
		return "", err
	}
	w := &wait{Tracker: t, look: look, began: time.Now(), hasFault: !t.run.Plan.IsFaultless()}
	w.lookAfter(t.Rest(ctx))
	w.endLeases(ctx)
	w.endBackOffs(ctx)
	limit := w.waitInRealTime(ctx)

	t.hasLooked = true
	t.areDone = w.progress == Done
	if w.isLate() {
		overdue = t.tellWait(limit)
	}
	return overdue, w.err
}

// wait is one call of [Tracker.Settle].
type wait struct {
	*Tracker
	look     func() (Progress, error)
	began    time.Time
	hasFault bool

	progress    Progress // at the last look
	err         error    // the first one
	stopsBefore int      // that the jobs had passed before the latest ageing
	stopsUnaged int      // and before the first one
}

// lookAfter takes the error of what has just happened, and looks unless there is one.
func (w *wait) lookAfter(err error) {
	w.err = cmp.Or(w.err, err)
	if w.err == nil {
		w.progress, w.err = w.look()
	}
}

// isLate reports whether a fault has kept a job from being done so far.
func (w *wait) isLate() bool { return w.hasFault && w.progress == Lacking && w.err == nil }

func (w *wait) isPatient() bool { return w.mode.Patience > 0 }

func (w *wait) measuresLease() bool { return w.mode.Purpose == MeasuringLease }

// hasMoved reports whether a job has done anything since the latest ageing. A measurement counts from the first ageing, because a
// pause of the machine can make one step look idle, and no second run would correct that.
func (w *wait) hasMoved() bool {
	if w.measuresLease() {
		return w.stopsSoFar() > w.stopsUnaged
	}
	return w.stopsSoFar() > w.stopsBefore
}

// age lets time pass, and looks again. With startsSweeper, a worker starts after that if the queue only sweeps at its start.
func (w *wait) age(ctx context.Context, by time.Duration, startsSweeper bool) {
	w.stopsBefore = w.stopsSoFar()
	w.skipsSweeper = !startsSweeper
	w.lookAfter(w.execution.LetTimePass(ctx, by))
	w.skipsSweeper = false
}

// endLeases ages the data step by step while the work is late. Once in a plan, it also ages work that is done although its job has
// met a fault: if that job has lost its mark, it runs again.
func (w *wait) endLeases(ctx context.Context) {
	mayRunAgain := !w.hasAgedBrokenJob && !w.measuresLease() && w.hasBrokenJob()
	if mayRunAgain {
		w.hasAgedBrokenJob = true
	}
	w.stopsBefore = w.stopsSoFar()
	w.stopsUnaged = w.stopsBefore
	steps := w.ageingSteps()
	if len(steps) > 0 && w.isPatient() && !w.measuresLease() {
		w.poll(ctx, w.profile.deferredWork(), false) // a job may wait in real time, and give up on old data
	}
	for i, by := range steps {
		followsSweeper := i == 1 && w.profile.sweepsAtStart && w.progress == Done // which may have set a back-off
		mayEndLease := i == 0 || followsSweeper
		looksForRepeat := mayRunAgain && w.err == nil && mayEndLease
		if !w.isLate() && !looksForRepeat {
			continue
		}
		// A start is slow. So it only follows the lease and the longest step, until a job is about to be called lost.
		startsSweeper := i == 0 || by == longLease || w.isPatient()
		w.age(ctx, by, startsSweeper || w.measuresLease())
	}
}

// ageingSteps begin with the lease, if that is known. The last step is for the back-off of a job that a sweeper has just found.
func (w *wait) ageingSteps() []time.Duration {
	p := w.profile
	later := []time.Duration{firstBackOff, usualLease, longLease, firstBackOff}
	switch {
	case !p.ages():
		return nil
	case w.measuresLease() && w.isPatient():
		return []time.Duration{p.lease}
	case w.measuresLease():
		// A job may have to outlast its lease in real time, so the first steps are small. They add up to longestAwaitedLease.
		return slices.Replace(later, 0, 1, shortLease, commonLease-shortLease, commonLease)
	}
	return slices.Insert(later, 0, max(p.lease, firstBackOff))
}

// endBackOffs goes on while each ageing makes a worker do something, because a sweeper may have set a back-off after the last step.
// A measurement waits for no timer afterwards, so it also starts a sweeper each time.
func (w *wait) endBackOffs(ctx context.Context) {
	for range mostBackOffs {
		if !w.isLate() || !w.profile.ages() || !w.hasMoved() {
			return
		}
		w.age(ctx, firstBackOff, w.measuresLease())
	}
}

// waitInRealTime is for timers in the worker, which ageing does not run. It returns the time that it gives them.
func (w *wait) waitInRealTime(ctx context.Context) (limit time.Duration) {
	p := w.profile
	limit = p.deferredWork()
	areJobsSlow := p.areSlow.Load() || p.retryLate.Load()
	waitsLong := w.isPatient() || w.mode.WaitsLong || areJobsSlow
	awaitsSweeper := w.isLate() && waitsLong
	if awaitsSweeper {
		limit = p.SweeperTimeout()
	}
	switch {
	case w.progress == Done:
		return limit
	case w.progress == Surplus && (p.rig.Config.MayRepeat || w.isSurplusFinal()):
		return limit
	case w.measuresLease() && !w.isPatient():
		return limit
	}

	if awaitsSweeper && w.mode.LeavesLongWait && limit > repeatableWait {
		w.err = rig.ErrMustWait
		return limit
	}
	if awaitsSweeper && w.mode.WaitsLong {
		p.announceLongWait()
	}
	pollsBegan := time.Now()
	w.pollWhileRetrying(ctx, limit, awaitsSweeper)
	w.noteWait(time.Since(pollsBegan), limit)
	if w.run.Plan.IsUndisturbed() && w.progress == Done && !w.mode.IsBesideOthers {
		p.mu.Lock()
		p.Takes = max(p.Takes, time.Since(w.began))
		p.mu.Unlock()
	}
	w.lookAfter(w.Rest(ctx))
	return limit
}

// isSurplusFinal reports whether a red test can judge a surplus at once. Its first finding has had the whole wait. Now the queue is
// empty, and the workers have no second poll, such as that of a job that deletes duplicates.
func (w *wait) isSurplusFinal() bool {
	p := w.profile
	pollsOnlyForJobs := rig.Locked(&p.mu, func() bool { return p.claim != "" && len(p.pollIntervals()) == 1 })
	return p.rig.IsRed.Load() && pollsOnlyForJobs && w.AreAtRest()
}

// pollWhileRetrying waits again for the job of a kept worker that has tried something meanwhile. After a fault such a worker may be
// slower than a new one, for example because of broken connections in its pool, and a patient run has only new workers.
func (w *wait) pollWhileRetrying(ctx context.Context, limit time.Duration, endsBackOffs bool) {
	stops := w.stopsSoFar()
	w.poll(ctx, limit, endsBackOffs)
	for range mostBackOffs {
		if !w.hasKeptWorker || !w.isLate() || w.stopsSoFar() == stops {
			return
		}
		stops = w.stopsSoFar()
		if w.profile.ages() {
			w.age(ctx, firstBackOff, false)
		}
		w.poll(ctx, limit, endsBackOffs)
	}
}

// poll looks again and again, until the work is done. With endsBackOffs, it ages the data whenever a worker has done something,
// because a sweeper may only have given the job a back-off.
func (w *wait) poll(ctx context.Context, limit time.Duration, endsBackOffs bool) {
	const mostLooks = 200
	defer activity.Of(ctx).Wait(fmt.Sprintf("a job is done, %s at most", observe.Short(limit)))()
	agedAt := time.Now()
	deadline := agedAt.Add(limit)
	for ctx.Err() == nil && time.Now().Before(deadline) {
		if w.progress == Done || w.err != nil {
			return
		}
		timeout.Pause(ctx, max(timeout.CheckEvery, limit/mostLooks))
		w.lookAfter(w.execution.StartWorkers(ctx, 1))
		mayBeInBackOff := w.isLate() && w.LastActivity().After(agedAt)
		if endsBackOffs && mayBeInBackOff && w.profile.ages() {
			agedAt = time.Now() // a sweeper that sets its back-off during the ageing needs another one
			w.age(ctx, firstBackOff, false)
		}
	}
}

func (t *Tracker) tellWait(limit time.Duration) string {
	if aged := t.run.Aged(); aged > time.Minute {
		return fmt.Sprintf("%s, on data that was %s older", observe.Short(limit), observe.Short(aged.Truncate(time.Minute)))
	}
	return observe.Short(limit)
}

// OutlastStart ages the data that a first worker has left, before it is saved. That worker may have become the leader, and each plan
// would begin under its lease.
func OutlastStart(ctx context.Context, data *observe.Data) { data.AgeUnsaved(ctx, firstBackOff) }
