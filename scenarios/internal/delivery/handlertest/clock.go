package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file lets time pass in a plan: by ageing the test's data where that can be trusted, and in real time otherwise.

const (
	// shortWait is what a test spends on one wait in real time if it could also age the data.
	shortWait = 5 * time.Second
	// longestWait is for a claim that ageing does not end. Most programs use leases of 30 seconds or less.
	longestWait = 40 * time.Second
)

// moveClock takes a clock step. A step within the lease counts from the beginning of the oldest running delivery, so that slow work
// does not end the lease.
func (x *execution) moveClock(ctx context.Context, by time.Duration) error {
	x.planned += by
	if running := x.running(); len(running) > 0 && x.planned == by && by < x.suite.times.lease {
		by -= x.Now() - running[0].began()
	}
	defer x.jobs.BeginClockStep()()
	return x.pass(ctx, max(by, 0))
}

// canAge is false while a transaction is open, because its row locks would block the kit, unless the tables do not matter.
func (x *execution) canAge() bool {
	s := x.suite
	return x.isAlone() && s.ages() && (s.agesUnderWorker() || !x.isAtWork()) && (!x.holdsLocks() || s.times.leaseIsInKeys && s.IgnoresTimesInTables())
}

func (x *execution) isAtWork() bool {
	return slices.ContainsFunc(x.running(), func(d *delivery) bool { return len(d.Trace()) > 0 })
}

// awaitRollbacks waits for transactions whose deliveries have returned. After a shutdown, pgx ends one in the background.
func (x *execution) awaitRollbacks(ctx context.Context) {
	if x.leaks || len(x.running()) > 0 {
		return
	}
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		x.leaks = x.holdsLocks()
		return !x.leaks || w.Total > timeout.Grace
	})
}

// pass lets time pass, and then runs the team's cleanup job.
func (x *execution) pass(ctx context.Context, d time.Duration) error {
	if x.happened(0, model.Acknowledged) { // no job that is at work may get old
		if err := x.jobs.Rest(ctx); err != nil {
			return err
		}
	}
	if x.suite.givesUp() && d > max(x.realTimeUpTo, shortWait) {
		x.jobs.TimeOutStalled(ctx, d)
	}
	s, left := x.suite, x.runTimers(ctx, d)
	thaw := x.jobs.Freeze(ctx)
	defer thaw()
	if d > max(x.realTimeUpTo, shortWait) && x.isAlone() && s.ages() && !x.jobs.HasStalledJob() {
		x.awaitRollbacks(ctx)
	}
	x.outlasted = x.outlasted || x.jobs.HasStalledJob() && d > shortWait
	pause := rig.Pause{Length: left, Age: x.ageingFor(d), IsTooLong: d > max(x.realTimeUpTo, s.longestPause()), Release: thaw}
	if err := x.Pass(ctx, pause); err != nil {
		x.noteLeftOut(err)
		return ctx.Err()
	}
	x.logPause(d)
	if err := cmp.Or(ctx.Err(), x.cleanUp(ctx)); err != nil {
		return err
	}
	x.jobs.LetOwnersRenew(ctx)
	thaw()
	return x.jobs.Sweep(ctx)
}

// ageingFor returns [rig.Pause.Age].
func (x *execution) ageingFor(d time.Duration) func(context.Context, time.Duration) error {
	s := x.suite
	if d > shortWait && s.ages() && x.jobs.HasStalledJob() && x.holdsLocks() {
		return x.jobs.AgeUnderStalledJob
	}
	if d <= x.realTimeUpTo || !x.canAge() || d <= s.longestPause() && x.mayStillRenew() {
		return nil
	}
	return func(ctx context.Context, by time.Duration) error {
		s.NotCheckedIf(x.mayStillRenew(), leakedHeartbeat+"the kit aged the claim; use scenarios.Lease in the test")
		x.outlasted = x.outlasted || len(x.stalled(d)) > 0
		x.agedLive = x.agedLive || x.isAtWork()
		if d > s.times.sureLease {
			x.awaitNextSecond(ctx)
		}
		if x.purpose == probingKeys || x.holdsLocks() && s.times.leaseIsInKeys {
			return x.Lane.Data.AgeKeys(ctx, by)
		}
		return x.Lane.Data.Age(ctx, by)
	}
}

func (x *execution) noteLeftOut(why error) {
	s := x.suite
	x.skipped = true
	switch {
	case errors.Is(why, jobs.ErrLocked):
	case errors.Is(why, rig.ErrTooLong):
		x.cutShort = fmt.Sprintf("a pause of more than %v while the data cannot be aged, as in a transaction or under a renewed claim; use scenarios.Lease in the test", s.longestPause())
		s.NotChecked(x.cutShort)
	default:
		failure := fmt.Sprintf("ageing failed (%v)", why)
		s.ageingFailure.Store(&failure)
		x.cutShort = "a pause, because " + failure
	}
}

// logPause also notes the dedup windows that have ended.
func (x *execution) logPause(d time.Duration) {
	s := x.suite
	x.logForAll(model.TimePasses, d.Round(time.Millisecond).String())
	if s.times.window == 0 || x.isWindowScene() {
		return
	}
	for k := 1; k <= len(x.numbers); k++ {
		first := x.find(k, model.Delivered)
		if len(first) > 0 && x.Now()-first[0].At > s.times.window+s.clean.takes && !x.happened(k, model.WindowOver) {
			x.logFor(k, model.WindowOver, "")
		}
	}
}

// cleanUp does not wait for a job that waits for the locks of a stalled worker. The job runs again when more time has passed.
func (x *execution) cleanUp(ctx context.Context) error {
	if !x.holdsLocks() {
		return x.Lane.Data.CleanUp(ctx)
	}
	patient, cancel := context.WithTimeout(ctx, x.Group.Patience)
	defer cancel()
	if err := x.Lane.Data.CleanUp(patient); patient.Err() == nil {
		return err
	}
	return ctx.Err()
}

// isWindowScene reports whether the plan only asks how long a message is remembered. Its wait lies within the window, however slow
// the machine is.
func (x *execution) isWindowScene() bool {
	return x.Plan.IsFaultless() && x.planned <= x.suite.times.window && !x.happened(0, model.HandlerError)
}
