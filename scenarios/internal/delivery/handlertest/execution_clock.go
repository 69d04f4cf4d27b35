package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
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
	x.plannedPause += by
	if running := x.running(); len(running) > 0 && x.plannedPause == by && by < x.suite.times.lease {
		by -= x.Now() - running[0].began()
	}
	endClockStep := x.jobs.BeginClockStep()
	defer endClockStep()
	return x.letTimePass(ctx, max(by, 0))
}

// canAge reports whether the data can be aged at this moment of the plan.
func (x *execution) canAge() bool {
	s := x.suite
	if !x.isAlone() || !s.ages() {
		return false
	}
	if !s.agesUnderWorker() && x.isAtWork() {
		return false
	}
	if x.holdsLocks() { // row locks would block the kit, so it can age only the keys of Redis
		return s.times.leaseIsInKeys && s.IgnoresTimesInTables()
	}
	return true
}

// isAtWork reports whether a running delivery has sent a request.
func (x *execution) isAtWork() bool {
	return slices.ContainsFunc(x.running(), func(d *delivery) bool { return len(d.Trace()) > 0 })
}

// awaitRollbacks waits for transactions whose deliveries have returned. After a shutdown, pgx ends one in the background.
func (x *execution) awaitRollbacks(ctx context.Context) {
	if x.hasLeakedTransaction || len(x.running()) > 0 {
		return
	}
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		x.hasLeakedTransaction = x.holdsLocks()
		return !x.hasLeakedTransaction || w.Total > timeout.Grace
	})
}

// awaitAbandonedWork is for code that returns as soon as its context ends, as http.TimeoutHandler does. Its goroutine may still
// record the effect, and ageing must not overtake that.
func (x *execution) awaitAbandonedWork(ctx context.Context) {
	for _, d := range x.begunDeliveries() {
		isAbandoned := d.step.Fault == plan.ContextCancelled && d.effectsSoFar() > 0 && d.did(deliverylog.HandlerError)
		if isAbandoned && !d.wasAwaited.Swap(true) {
			x.Poll(ctx, func(w *timeout.Stopwatch) bool { return w.Total > x.Group.Patience })
		}
	}
}

// letTimePass lets time pass, and then runs the team's cleanup job.
func (x *execution) letTimePass(ctx context.Context, d time.Duration) error {
	if x.happened(0, deliverylog.Acknowledged) { // no job that is at work may get old
		if err := x.jobs.Rest(ctx); err != nil {
			return err
		}
	}
	s := x.suite
	isLong := d > max(x.realTimeUpTo, shortWait)
	jobWouldNotice := x.jobs.WouldNoticeAgeing(d)
	if s.killsStalledWorkers() && isLong && !jobWouldNotice {
		x.jobs.TimeOutStalled(ctx, d)
	}
	left := x.runTimers(ctx, d)
	thaw := x.jobs.Freeze(ctx)
	defer thaw()
	wantsAgeing := isLong && x.isAlone() && s.ages()
	if wantsAgeing && !x.jobs.HasStalledJob() {
		x.awaitRollbacks(ctx)
	}
	pause := rig.Pause{Length: left, Release: thaw}
	if !jobWouldNotice {
		pause.Age = x.ageingFor(d)
		pause.IsTooLong = d > max(x.realTimeUpTo, s.longestPause())
	}
	isRealWait := pause.Age == nil && !pause.IsTooLong
	if !x.skippedTimers {
		x.skippedTimers = x.jobs.HasStalledJob() && d > shortWait && !isRealWait
	}
	if isRealWait && 0 < x.waitsUpTo && x.waitsUpTo < left {
		return rig.ErrMustWait
	}
	requestsBefore := x.requestsSoFar()
	if err := x.Pass(ctx, pause); err != nil {
		x.noteLeftOut(err)
		return ctx.Err()
	}
	if x.patience > 0 && x.requestsSoFar() != requestsBefore {
		s.habits.hasTimers.Store(true)
	}
	x.logPause(d)
	if err := cmp.Or(ctx.Err(), x.cleanUp(ctx)); err != nil {
		return err
	}
	x.jobs.LetOwnersRenew(ctx)
	thaw()
	return x.jobs.Sweep(ctx)
}

func (x *execution) requestsSoFar() (n int) {
	for _, c := range x.usedConsumers {
		if c.Proxy != nil {
			n += int(c.Proxy.Requests())
		}
	}
	return n
}

// ageingFor returns the function that ages the data for a pause of this length. It returns nil if the pause needs real time.
func (x *execution) ageingFor(d time.Duration) func(context.Context, time.Duration) error {
	s := x.suite
	wantsAgeing := d > shortWait && s.ages()
	if wantsAgeing && x.jobs.HasStalledJob() && x.holdsLocks() {
		return x.jobs.AgeUnderStalledJob
	}
	if d <= x.realTimeUpTo || !x.canAge() {
		return nil
	}
	if d <= s.longestPause() && x.mayStillRenew() {
		return nil
	}
	return func(ctx context.Context, by time.Duration) error {
		s.NotCheckedIf(x.mayStillRenew(), leakedHeartbeat+"the kit aged the claim; use scenarios.Lease in the test")
		if !x.skippedTimers {
			x.skippedTimers = len(x.stalled(d)) > 0
		}
		if !x.agedUnderWorker {
			x.agedUnderWorker = x.isAtWork()
		}
		x.awaitAbandonedWork(ctx)
		if d > s.times.minLease {
			x.awaitNextSecond(ctx)
		}
		if x.purpose == probingKeys || (x.holdsLocks() && s.times.leaseIsInKeys) {
			return x.Lane.Data.AgeKeys(ctx, by)
		}
		return x.Lane.Data.Age(ctx, by)
	}
}

// noteLeftOut records why a pause did not happen.
func (x *execution) noteLeftOut(why error) {
	s := x.suite
	x.hasSkippedStep = true
	switch {
	case errors.Is(why, jobs.ErrLocked):
	case errors.Is(why, rig.ErrTooLong):
		x.omittedPause = fmt.Sprintf("a pause of more than %v while the data cannot be aged, as in a transaction or under a renewed claim; use scenarios.Lease in the test", s.longestPause())
		s.NotChecked(x.omittedPause)
	default:
		failure := fmt.Sprintf("ageing failed (%v)", why)
		s.ageingFailure.Store(&failure)
		x.omittedPause = "a pause, because " + failure
	}
}

// logPause also notes the dedup windows that have ended.
func (x *execution) logPause(d time.Duration) {
	s := x.suite
	x.logForAll(deliverylog.TimePasses, d.Round(time.Millisecond).String())
	if s.times.window == 0 || x.isWindowScene() {
		return
	}
	for k := 1; k <= len(x.deliveryCounts); k++ {
		first := x.find(k, deliverylog.Delivered)
		if len(first) > 0 && x.Now()-first[0].At > s.times.window+s.clean.deliveryTime && !x.happened(k, deliverylog.WindowOver) {
			x.logFor(k, deliverylog.WindowOver, "")
		}
	}
}

// cleanUp runs the team's cleanup job. That job may wait for the locks of a stalled worker. Then cleanUp gives up without an
// error, because the job runs again after the next pause.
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
	return x.Plan.IsFaultless() && x.plannedPause <= x.suite.times.window && !x.happened(0, deliverylog.HandlerError)
}
