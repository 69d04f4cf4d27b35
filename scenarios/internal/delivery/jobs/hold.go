package jobs

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A worker runs by itself, so chance would decide how far it is when the plan takes its next step. This file delays its requests
// until a plan repeats.

// holdBack delays a request while the data is aged, or while it would take the claim away from the plan.
func (w *Worker) holdBack(r *proxy.Request) {
	t, p := w.tracker, w.profile
	i := w.process.instance
	isPoll := p.mayBePoll(statement.Kind(r)) && r.Role != proxy.Begin && r.Role != proxy.Rollback
	waitsForJob := statement.MayBlock(r) && !rig.Locked(&p.mu, func() bool { return p.isPrivatePop(r) })
	// A blocking claim before the first delivery would be at the server before its fault is armed.
	comesTooEarly := func() bool { return t.breaksClaim && waitsForJob && !t.hasDelivery() }

	began := time.Now()
	mustWait := func() bool {
		if w.isFrozen(r) || w.yields(r) {
			return true
		}
		if isPoll && t.isStoringJob() && time.Since(began) < t.run.Group.Patience {
			return true
		}
		return comesTooEarly()
	}
	for !i.IsDead() && mustWait() {
		timeout.Pause(i.Env.Alive, time.Millisecond)
		if comesTooEarly() {
			began = time.Now()
		}
	}
}

// isStoringJob reports whether a delivery is at work, and the next poll has to be the claim of its job.
func (t *Tracker) isStoringJob() bool {
	return slices.ContainsFunc(t.runningDeliveries(), func(d Delivery) bool {
		countsStops := t.mode.Purpose == LearningStops || d.PlanStep().Point == plan.InJob
		return countsStops && d.HandlerCall().Stop() == nil
	})
}

// yields reports whether a claim has to wait, because another worker still handles the error of a job. By taking that job first, it
// would hide what the other worker does with it. After the other faults, the workers race.
func (w *Worker) yields(r *proxy.Request) bool {
	kind := statement.Kind(r)
	w.profile.mu.Lock()
	defer w.profile.mu.Unlock()
	if !w.profile.isClaim(kind) {
		return false
	}
	return slices.ContainsFunc(w.tracker.workers, func(other *Worker) bool {
		handlesError := other.goesFirst && other.mayRetry() && other.lastSent[kind].Before(other.failedAt)
		return other != w && handlesError
	})
}

// awaitAnswer delays a crash or an outage in a job until the handler in the same instance has answered. Otherwise chance would
// decide whether the message comes again, and stores a second job.
func (w *Worker) awaitAnswer(at *instance.Stop, armed []Delivery) {
	for _, d := range armed {
		step, handler := d.PlanStep(), d.HandlerCall()
		hitsWholeInstance := step.Fault == plan.Crash || step.Fault == plan.Outage
		if !hitsWholeInstance || handler.Instance != w.process.instance {
			continue
		}
		if !rig.Locked(&w.profile.mu, func() bool { return w.isAt(at, step.Request) }) {
			continue
		}
		select {
		case <-handler.Done():
		case <-time.After(w.tracker.run.Group.Patience): // the handler may wait for its job
		}
	}
}

// awaitCleanDelivery lets no job overtake its handler while the oracle learns. If that race is the bug, the oracle would take its
// result for the right one.
func (w *Worker) awaitCleanDelivery(at *instance.Stop) {
	t := w.tracker
	if !t.teachesOracle.Load() || at.Origin != instance.Portless || !w.profile.RunApart() {
		return
	}
	for _, d := range t.runningDeliveries() {
		select {
		case <-d.HandlerCall().Done():
		case <-time.After(d.Began() + t.run.Group.Patience - t.run.Now()): // the handler may wait for its job
		}
	}
}
