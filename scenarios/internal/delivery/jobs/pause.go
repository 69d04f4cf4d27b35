package jobs

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file takes the workers through a pause in which the kit ages the data. They are frozen meanwhile.
//
// An owner is a live worker whose job has failed. Its heartbeat may keep that job for ever. So it has to renew its claim before any
// sweeper sees the aged one, as it would in real time.

// kindFilter selects kinds of requests. It runs under the mutex of the profile.
type kindFilter func(kind string) bool

// TimeOutStalled stands in for the timers of stalled jobs, which ageing does not run. The control run of a stall waits for them
// in real time. Each other plan crashes these jobs.
func (t *Tracker) TimeOutStalled(ctx context.Context, pause time.Duration) {
	if !t.mode.HoldsStalled {
		for _, w := range t.stalledWorkers() {
			w.call.Step(plan.Crash)
		}
		return
	}
	limit := min(pause, t.profile.rig.Config.RecoveryWithoutLease())
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool { return clock.Total > limit || !t.HasStalledJob() })
}

// Freeze holds back each request of a worker that is outside a transaction, and waits until the open transactions have ended.
func (t *Tracker) Freeze(ctx context.Context) (thaw func()) {
	thaw = func() { t.setFrozen(false) }
	if !t.profile.hasJobs() {
		return thaw
	}
	t.setFrozen(true)
	t.parkOwners(ctx)
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool { return !t.holdsLocks() || clock.Total > t.run.Group.Patience })
	for _, w := range t.liveWorkers() {
		w.isAged.Store(!w.isStalled())
	}
	return thaw
}

func (t *Tracker) setFrozen(isFrozen bool) {
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	t.isFrozen = isFrozen
	t.ownersMaySend = t.profile.isClaim
	if t.passedBeforePause == 0 {
		t.passedBeforePause = len(t.passed)
	}
}

// isFrozen reports whether a request has to wait for the end of the pause.
func (w *Worker) isFrozen(r *proxy.Request) bool {
	t := w.tracker
	w.profile.mu.Lock()
	defer w.profile.mu.Unlock()
	if r.InTransaction || !t.isFrozen {
		return false
	}
	if w.hasFailed() && t.ownersMaySend(statement.Kind(r)) {
		return false
	}
	w.heldAt = time.Now()
	return true
}

func (t *Tracker) letOwnersSend(kinds kindFilter) {
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	t.ownersMaySend = kinds
}

// parkOwners waits until each owner is held at another poll than its claim, because that poll may be its heartbeat.
func (t *Tracker) parkOwners(ctx context.Context) {
	began := time.Now()
	t.awaitOwners(ctx, func(w *Worker, _ string) bool { return w.heldAt.Before(began) })
	t.letOwnersSend(func(string) bool { return false })
}

// LetOwnersRenew gives the owners the first turn on aged data. Their signs of life come first, because their other polls may be sweepers.
func (t *Tracker) LetOwnersRenew(ctx context.Context) {
	began := time.Now()
	isNoClaim := func(kind string) bool { return !t.profile.isClaim(kind) }
	for _, maySend := range []kindFilter{t.profile.isSignOfLife, isNoClaim} {
		t.letOwnersSend(maySend)
		t.awaitOwners(ctx, func(w *Worker, kind string) bool { return maySend(kind) && w.lastSent[kind].Before(began) })
	}
}

// awaitOwners waits while an owner owes one of its polls other than the claim, for two intervals of that poll at most. owes runs under
// the mutex of the profile.
func (t *Tracker) awaitOwners(ctx context.Context, owes func(w *Worker, kind string) bool) {
	p, workers := t.profile, t.liveWorkers()
	isOwed := func(kind string) bool {
		return slices.ContainsFunc(workers, func(w *Worker) bool {
			isOwnerWithPoll := w.hasFailed() && !w.lastSent[kind].IsZero()
			return isOwnerWithPoll && owes(w, kind) && !w.waitsIn(kind)
		})
	}
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		for kind, interval := range p.pollIntervals() {
			mayStillCome := clock.Total < 2*interval+instance.DefaultPatience
			if !p.isClaim(kind) && mayStillCome && isOwed(kind) {
				return false
			}
		}
		return true
	})
}

// BeginClockStep is for a pause that the plan asks for.
func (t *Tracker) BeginClockStep() (end func()) {
	t.isInClockStep = true
	return func() { t.isInClockStep = false }
}

// Sweep gives the workers their turn after a pause. If they only sweep when they start, it starts one more.
func (t *Tracker) Sweep(ctx context.Context) error {
	if !t.profile.hasJobs() || !t.hasDelivery() {
		return nil
	}
	t.mayNeedSweep = true
	t.noteActivity()
	if t.needsNewSweeper() {
		started, err := t.execution.AddWorker(ctx)
		if err != nil {
			return err
		}
		if started {
			t.AwaitFirstPolls(ctx)
		}
	}
	return t.restAfterPause(ctx)
}

// needsNewSweeper is asked after the pause, because a slow job may meet its fault only when the pause has begun.
func (t *Tracker) needsNewSweeper() bool {
	if !t.profile.sweepsAtStart || t.skipsSweeper || t.run.Plan.IsFaultless() {
		return false
	}
	return !t.isInClockStep || t.hasBrokenJob() // otherwise a sweeper has nothing to find
}
