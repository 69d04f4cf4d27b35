package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file waits for jobs, and ages the data meanwhile.

// progress is how far the deferred work has come.
type progress int

const (
	lacking progress = iota
	surplus          // the data may also be as in the middle of a job
	done
)

func progressOf(isDone bool) progress {
	if isDone {
		return done
	}
	return lacking
}

// settle looks until the work is done or its time is over. After a fault it ages the data, so that claims and back-offs end. It
// does that once more for work that is done, because a job whose mark was lost runs again.
func (s jobWorkload) settle(ctx context.Context, x *execution, look func() (progress, error)) error {
	began := time.Now()
	w := &jobWait{execution: x, look: look, isBroken: !isFaultless(x.Plan)}
	w.after(x.restJobs(ctx))
	runsAgain := !x.ranAgain && x.purpose != measuringJobLease && x.mayHaveBrokenJob()
	x.ranAgain = x.ranAgain || runsAgain
	moves := x.moves()
	ladder := x.ladder()
	for i, by := range ladder {
		if x.patience > 0 && x.purpose != measuringJobLease && i == 0 {
			w.wait(ctx, s.Config.DeferredWork, 0) // a job may wait in real time, and give up on old data
		}
		if w.isLate() || runsAgain && w.err == nil && (i == 0 || i == 1 && s.jobs.needsStart && w.now == done) {
			moves = x.moves()
			w.age(ctx, by, i == 0 || by == slices.Max(ladder[1:]) || x.purpose == measuringJobLease || x.patience > 0)
		}
	}
	for i := 0; i < mostBackOffs && w.isLate() && s.ages() && x.moves() > moves; i++ { // a sweeper may have set a back-off after the last rung
		moves = x.moves()
		w.age(ctx, rungs()[1], false)
	}
	limit, by := s.Config.DeferredWork, time.Duration(0)
	if w.isLate() && (x.patience > 0 || s.jobs.areSlow.Load()) {
		limit, by = s.jobPatience(), rungs()[1]
	}
	if w.now != done && (x.purpose != measuringJobLease || x.patience > 0) && (w.now == lacking || !s.Config.MayRepeat) {
		w.waitWhileItMoves(ctx, limit, by)
		if isUndisturbed(x.Plan) && w.now == done && !x.may(playscenes.ParallelNamespaces) {
			s.jobTakes = max(s.jobTakes, time.Since(began))
		}
		w.after(x.restJobs(ctx))
	}
	x.areJobsDone, x.hasLooked = w.now == done, true
	if due := x.due(); w.isLate() && len(due) > 0 {
		x.logFor(due[0], model.JobOverdue, x.waited(limit))
	}
	return w.err
}

// mostBackOffs ends the ageing for a job that fails again and again.
const mostBackOffs = 3

// moves counts the requests and effects of jobs so far.
func (x *execution) moves() int {
	return rig.Locked(&x.suite.jobs.mu, func() int { return len(x.passed) })
}

// jobWait keeps the last look at the deferred work, and the first error.
type jobWait struct {
	*execution
	look     func() (progress, error)
	isBroken bool
	now      progress
	err      error
}

// after looks once something has happened, unless that has failed.
func (w *jobWait) after(err error) {
	if w.err = cmp.Or(w.err, err); w.err == nil {
		w.now, w.err = w.look()
	}
}

// age lets time pass and looks again. A sweeper that needs a start gets one after the lease and after the longest rung. It gets
// one after each rung before a job is called lost.
func (w *jobWait) age(ctx context.Context, by time.Duration, startsWorker bool) {
	w.skipsStart = !startsWorker
	w.after(w.pass(ctx, by))
	w.skipsStart = false
}

func (w *jobWait) isLate() bool { return w.isBroken && w.now == lacking && w.err == nil }

// wait lets real time pass. If by is not zero, it ages the data whenever a worker has done something, because a sweeper may only have
// given the job a back-off.
func (w *jobWait) wait(ctx context.Context, limit, by time.Duration) {
	defer activity.Of(ctx).Wait(fmt.Sprintf("a job is done, %s at most", observe.Short(limit)))()
	aged := time.Now()
	for until := aged.Add(limit); w.now != done && w.err == nil && ctx.Err() == nil && time.Now().Before(until); {
		timeout.Pause(ctx, max(timeout.CheckEvery, limit/200))
		if w.after(w.staff(ctx, 1)); by > 0 && w.isLate() && w.suite.ages() && w.lastStir().After(aged) {
			w.age(ctx, by, false)
			aged = time.Now()
		}
	}
}

// waitWhileItMoves waits again for the job of a kept worker that has tried something meanwhile. Such a worker may be slower after a fault
// than a new one, for example because of broken connections in its pool, and a patient run has only new ones.
func (w *jobWait) waitWhileItMoves(ctx context.Context, limit, by time.Duration) {
	moves := w.moves()
	w.wait(ctx, limit, by)
	for i := 0; i < mostBackOffs && w.hasKeptWorker && w.isLate() && w.moves() > moves; i++ {
		moves = w.moves()
		if w.suite.ages() {
			w.age(ctx, rungs()[1], false)
		}
		w.wait(ctx, limit, by)
	}
}

func (x *execution) lastStir() time.Time {
	return rig.Locked(&x.suite.jobs.mu, func() time.Time { return x.stirredAt })
}

func (x *execution) waited(limit time.Duration) string {
	if aged := x.Aged(); aged > time.Minute {
		return fmt.Sprintf("%s, on data that was %s older", observe.Short(limit), observe.Short(aged.Truncate(time.Minute)))
	}
	return observe.Short(limit)
}

// ladder begins with the lease, if that is known. Its second rung outlasts most first back-offs.
func (x *execution) ladder() []time.Duration {
	s, all := x.suite, rungs()
	switch {
	case !s.ages():
		return nil
	case x.purpose == measuringJobLease && x.patience > 0:
		return []time.Duration{s.jobs.lease}
	case x.purpose == measuringJobLease:
		return all
	}
	first := max(s.jobs.lease, all[1])
	return append([]time.Duration{first, all[1]}, all[2:]...)
}

// mayHaveBrokenJob reports whether a job has met a fault.
func (x *execution) mayHaveBrokenJob() bool {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	return slices.ContainsFunc(x.Events, func(e model.DeliveryEvent) bool { return e.Delivery >= firstJob && e.What.IsFault() })
}

// staff starts the first workers, unless they run. A supervisor does that after a crash.
func (x *execution) staff(ctx context.Context, workers int) error {
	for w := 1; w <= len(x.consumers); w++ {
		if w <= workers || x.consumers[w-1] != nil {
			if _, err := x.consumer(ctx, &plan.Step{Worker: w}); err != nil {
				return err
			}
		}
	}
	return nil
}

// stir notes that a worker may find a job now.
func (x *execution) stir() {
	x.suite.jobs.mu.Lock()
	defer x.suite.jobs.mu.Unlock()
	x.stirredAt = time.Now()
}

// restJobs waits until the workers have nothing to do, or for DeferredWork. A worker that crashes meanwhile starts again.
func (x *execution) restJobs(ctx context.Context) (err error) {
	defer activity.Of(ctx).Wait("the job workers are idle")()
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		err = x.staff(ctx, 1)
		return err != nil || x.areJobsAtRestAfter(w)
	})
	x.isSwept = true
	for _, b := range x.liveBackgrounds() {
		b.isAtWork.Store(b.Stop() != nil)
	}
	return err
}

// areJobsAtRestAfter is also true once a job has had its time.
func (x *execution) areJobsAtRestAfter(w *timeout.Stopwatch) bool {
	known := &x.suite.jobs
	return x.areJobsAtRest() || w.Total > x.suite.Config.DeferredWork+2*rig.Locked(&known.mu, func() time.Duration { return known.works })
}

// areJobsAtRest reports whether a poll has found nothing since the last thing happened, and no job can be in the middle of its work.
// Without such a poll, it waits twice as long as a clean job took. After time has passed, it waits for each poll, because one may be a
// sweeper's.
func (x *execution) areJobsAtRest() bool {
	s, known := x.suite, &x.suite.jobs
	free := slices.DeleteFunc(x.liveBackgrounds(), func(b *background) bool { return b.Stop() != nil })
	if slices.ContainsFunc(x.used, func(c *consumer) bool { return c.IsShuttingDown() }) {
		return false
	}
	isUndisturbed := !x.mayHaveBrokenJob()
	known.mu.Lock()
	defer known.mu.Unlock()
	quiet, polls := time.Since(x.stirredAt), known.recurring()
	least := min(2*known.works, known.works+instance.DefaultPatience) + timeout.CheckEvery
	if len(x.passed) == 0 {
		least = 0
	}
	if x.isMidway() && isUndisturbed {
		least = max(least, marksWithin)
	}
	if known.claim == "" {
		least = max(least, min(2*s.jobTakes, s.Config.DeferredWork))
	}
	if !x.isSwept && known.needsStart {
		least = max(least, instance.DefaultPatience)
	}
	if x.isSwept && (known.claim != "" || x.areJobsTaken) {
		maps.DeleteFunc(polls, func(kind string, _ time.Duration) bool { return kind != known.claim })
	}
	if x.isSwept && known.stops == nil && known.runApart.Load() && len(known.queues) > 0 { // the claim is not known yet, but the queue is
		maps.DeleteFunc(polls, func(kind string, _ time.Duration) bool { return !known.blocks(kind) })
	}
	for kind, every := range polls {
		hasPolled := func(b *background) bool { return b.polled[kind].After(x.stirredAt) || b.waitsIn(kind) }
		isStarting := func(b *background) bool {
			return kind == known.claim && b.polled[kind].IsZero() && b.movedAt.IsZero() && !b.waitsIn(kind)
		}
		isPolled := slices.ContainsFunc(free, hasPolled)
		if slices.ContainsFunc(free, isStarting) && !(isPolled && known.isSole(kind)) || !isPolled && quiet < 2*every+instance.DefaultPatience {
			return false
		}
	}
	return quiet >= least && !slices.ContainsFunc(free, func(b *background) bool {
		return b.awaitsReply() || b.mayBeClaiming() || b.mayBeInJob() || b.mayRetry()
	})
}

// slowRequest ends the wait for a worker that may be blocked by a stalled one, or in a back-off.
const slowRequest = time.Second

// mayBeClaiming reports whether the worker's first claim since the last event is on its way. Meanwhile another worker skips the
// locked job, and finds nothing.
func (b *background) mayBeClaiming() bool {
	x := b.of
	for stop, at := range b.arrived {
		kind := statement.Kind(stop.Request)
		if x.suite.jobs.isClaim(kind) && !statement.MayBlock(stop.Request) && b.polled[kind].Before(x.stirredAt) && time.Since(at) < slowRequest {
			return true
		}
	}
	return false
}

// mayBeInJob reports whether the worker has not asked for the next job since its last one moved. The poll of another worker says
// nothing about that.
func (b *background) mayBeInJob() bool {
	claim := b.of.suite.jobs.claim
	return claim != "" && b.polled[claim].Before(b.movedAt) && !b.waitsIn(claim) && time.Since(b.movedAt) < slowRequest
}

// mayRetry reports whether a driver can still be in its back-off after a fault. Nothing shows that on the wire.
func (b *background) mayRetry() bool { return time.Since(b.failedAt) < instance.DefaultPatience }

// waitsIn reports whether a blocking poll has found no job.
func (b *background) waitsIn(kind string) bool {
	for stop, at := range b.arrived {
		if r := stop.Request; statement.MayBlock(r) && statement.Kind(r) == kind && !b.of.suite.jobs.isPrivatePop(r) && min(time.Since(at), time.Since(b.of.stirredAt)) > timeout.CheckEvery {
			return true
		}
	}
	return false
}

// isMidway reports whether an undisturbed job has not come to its last stop yet. It needs the mutex of [jobProfile].
func (x *execution) isMidway() bool {
	stops := x.suite.jobs.first
	return stops > 0 && len(x.passed) < stops*len(x.numbers) && len(x.passed)%stops > 0 && !x.suite.isStory
}

// awaitsReply reports whether a request that is no poll is on its way.
func (b *background) awaitsReply() bool {
	for stop := range b.arrived {
		if _, isPoll := b.of.suite.jobs.polls.Load(statement.Kind(stop.Request)); !isPoll && stop.Number > 0 && time.Since(b.arrived[stop]) < instance.DefaultPatience {
			return true
		}
	}
	return false
}

func (x *execution) liveBackgrounds() []*background {
	all := rig.Locked(&x.suite.jobs.mu, func() []*background { return slices.Clone(x.backgrounds) })
	return slices.DeleteFunc(all, (*background).IsOver)
}

// stalledJobs returns the backgrounds in which a job stands still.
func (x *execution) stalledJobs() []*background {
	return slices.DeleteFunc(x.liveBackgrounds(), func(b *background) bool { return b.Stop() == nil })
}

// resumeJobs lets the stalled jobs go on, the first one first and with the fault. A short lease may have ended meanwhile, so the log then
// says that time has passed.
func (x *execution) resumeJobs(ctx context.Context, f plan.Fault) (err error) {
	stalled := x.stalledJobs()
	x.suite.jobs.mu.Lock()
	slices.SortFunc(stalled, func(a, b *background) int { return a.stalledAt.Compare(b.stalledAt) })
	if len(stalled) > 0 && f != plan.NoFault {
		stalled[0].failedAt, stalled[0].failedLate = time.Now(), true
	}
	x.suite.jobs.mu.Unlock()
	for i, b := range stalled {
		if i > 0 {
			err = cmp.Or(err, x.restJobs(ctx))
		}
		if lease := x.suite.jobs.lease; lease > 0 && lease <= rungs()[0] {
			x.logForAll(model.TimePasses, "")
		}
		for ; b.Stop() != nil; f = plan.NoFault {
			b.Step(faultAt(b.Stop(), f))
		}
	}
	return err
}

var errLockedByJob = errors.New("a stalled job has locked the data")

// ageUnderJob tries to age the data although a stalled job has a transaction open. That works unless it has locked a row with a time,
// and then no other worker could take that row either.
func (x *execution) ageUnderJob(ctx context.Context, by time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, 2*x.Group.Patience)
	defer cancel()
	if len(x.suite.MoreUpstreams) > 0 || x.Lane.Data.Age(ctx, by) != nil {
		return errLockedByJob
	}
	return nil
}

// sweep gives the workers their turn after time has passed.
func (x *execution) sweep(ctx context.Context) error {
	if !x.suite.defersWork || len(x.begun()) == 0 {
		return nil
	}
	x.isSwept = false
	if x.stir(); x.suite.jobs.needsStart && !x.skipsStart && !isFaultless(x.Plan) && !x.holdsTheirStart() {
		if _, err := x.start(ctx, len(x.consumers)+1, 0); err != nil {
			return err
		}
		x.awaitFirstPolls(ctx)
	}
	return x.restJobs(ctx)
}

// awaitSlowSweeper gives a job that was not done in time as long as a slow sweeper takes.
func (s *suite) awaitSlowSweeper(ctx context.Context, late *playscenes.Outcome) (*playscenes.Outcome, error) {
	patient := late
	if !s.jobs.areSlow.Load() && !s.jobs.areUnaged.Load() {
		m := faithfully()
		m.patience = s.jobPatience()
		s.SayWaiting(s.jobPatience(), "a job is done that has met a fault")
		if s.Config.Progress != nil && !observe.Has(s.Harness, adapters.FindsDeadLetter) && !late.Log.Has(model.WorkerCrashed) {
			s.Config.Progress(s.Name + `: if a job may end in a state such as "failed", name that state with DeadLetters, and the kit does not wait for it`)
		}
		var err error
		if patient, err = s.play(ctx, late.Scene, m); err != nil {
			return late, err
		}
	}
	why := patient.Unmoved
	if !s.ages() {
		why = "the kit cannot age the data: " + s.whyNotAged()
	}
	switch {
	case !patient.Violated():
		s.jobs.areSlow.Store(true)
		s.Observe(fmt.Sprintf("after a fault a job took more than %s, so the kit waited longer", observe.Short(s.Config.DeferredWork)))
	case !patient.IsProof() && why != "":
		s.jobs.areUnaged.Store(true)
		return patient.AddFact(model.LeaseUnknown, why), nil
	}
	return patient, nil
}

// holdJobs is [execution.runTimers] for stalled jobs.
func (x *execution) holdJobs(ctx context.Context, by time.Duration) {
	if !x.suite.givesUp() || by <= max(x.realTimeUpTo, shortWait) {
		return
	}
	if x.control == playscenes.HoldsStalled {
		x.Poll(ctx, func(w *timeout.Stopwatch) bool {
			return w.Total > min(by, x.suite.Config.RecoveryWithoutLease()) || len(x.stalledJobs()) == 0
		})
		return
	}
	for _, b := range x.stalledJobs() {
		b.Step(plan.Crash)
	}
}
