package jobs

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A pause beside a delivery that stands still is a job's chance to overtake its handler. On a busy machine, a worker that has taken
// the job may then be silent for so long that it looks idle.

// restAfterPause is [Tracker.Rest] with more time for such a job. If the job is still silent after that, it may be a right one that
// waits for its handler. So the pass stays complete, and lists what it has not seen.
func (t *Tracker) restAfterPause(ctx context.Context) error {
	if !t.expectsOvertaking() {
		return t.Rest(ctx)
	}
	wasSilent := t.awaitSlowJob(ctx)
	if err := t.Rest(ctx); err != nil {
		return err
	}
	hasHandlerReturned := len(t.runningDeliveries()) == 0 // its held request has timed out
	staysBehind := t.owesNextStop() || (wasSilent && hasHandlerReturned)
	t.profile.rig.NotCheckedIf(staysBehind, "a slow job that overtakes its handler: in a scene, a job had begun and stayed silent until the handler went on")
	return nil
}

// expectsOvertaking reports whether a scene holds a delivery, and no fault hinders its job.
func (t *Tracker) expectsOvertaking() bool {
	if t.run.Group.ExtraWait == 0 || len(t.runningDeliveries()) == 0 {
		return false
	}
	return !t.hasBrokenJob() && !t.HasStalledJob()
}

// awaitSlowJob gives a job the time that a scene allows for a slow server. The job may also have given up, and the held request
// may time out meanwhile. So a scene that has needed this wait runs once more without it. wasSilent is from the last look at which
// the handler had not returned.
func (t *Tracker) awaitSlowJob(ctx context.Context) (wasSilent bool) {
	group := t.run.Group
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		if len(t.runningDeliveries()) > 0 {
			wasSilent = t.owesNextStop()
		}
		if t.AreAtRest() {
			if !t.owesNextStop() {
				return true
			}
			group.NeededExtraWait = true
		}
		return clock.Total > batchedMarkDelay+group.ExtraWait
	})
	return wasSilent
}

// owesNextStop reports whether the first job of the plan has begun as a clean job does, and has not come to the next stop of such a
// job. If it has sent that request, it may wait for a lock.
func (t *Tracker) owesNextStop() bool {
	p := t.profile
	p.mu.Lock()
	defer p.mu.Unlock()
	passed := len(t.passed)
	if !t.isMidway() || passed >= p.stopsPerJob {
		return false
	}
	isAlike := func(a, b stop) bool { return a.kind == b.kind && a.foundNothing == b.foundNothing }
	if !slices.EqualFunc(t.passed, p.stops[:passed], isAlike) { // it may have given up
		return false
	}
	for _, w := range t.workers {
		for at := range w.pending {
			if statement.Kind(at.Request) == p.stops[passed].kind {
				return false
			}
		}
	}
	return true
}
