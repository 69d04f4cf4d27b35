package jobs

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A pause beside a delivery that stands still is a job's chance to overtake its handler. On a busy machine, a worker that has taken
// the job may then be silent for so long that it looks idle.

// awaitSlowJob gives such a job the time that a scene allows for a slow server. The job may also have given up, and the held request
// may time out meanwhile. So a scene that has needed this wait runs once more without it.
func (t *Tracker) awaitSlowJob(ctx context.Context) {
	group := t.run.Group
	if group.ForServer == 0 || len(t.runningDeliveries()) == 0 {
		return
	}
	if t.hasBrokenJob() || t.HasStalledJob() {
		return
	}
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		if t.AreAtRest() {
			if !t.owesNextStop() {
				return true
			}
			group.WaitedForServer = true
		}
		return clock.Total > batchedMarkDelay+group.ForServer
	})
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
