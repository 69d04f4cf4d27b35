package jobs

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// No worker says that it is idle. This file infers that from its requests.

const (
	// slowRequest ends the wait for a worker that may be blocked by a stalled one, or in a back-off.
	slowRequest = time.Second
	// batchedMarkDelay is for a queue that collects its finished jobs, and marks them together.
	batchedMarkDelay = time.Second
)

// Rest waits until the workers have nothing to do, or for DeferredWork. A worker that crashes meanwhile starts again.
func (t *Tracker) Rest(ctx context.Context) (err error) {
	if !t.profile.hasJobs() {
		return nil
	}
	defer activity.Of(ctx).Wait("the job workers are idle")()
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		err = t.execution.StartWorkers(ctx, 1)
		return err != nil || t.areAtRestOrOverdue(clock)
	})
	t.mayNeedSweep = false
	for _, w := range t.liveWorkers() {
		w.isAtWork.Store(w.isStalled())
	}
	return err
}

// GoFirst comes before each move of a schedule. A worker that waits at its queue takes a job at once, and chance would decide how far
// that job is at the next move. The scenes hold a job at each of its stops instead.
func (t *Tracker) GoFirst(ctx context.Context) {
	if !t.profile.WaitAtQueue() {
		return
	}
	timeout.Pause(ctx, timeout.CheckEvery) // for the reply to its pop
	t.run.Poll(ctx, t.areAtRestOrOverdue)
}

func (t *Tracker) areAtRestOrOverdue(clock *timeout.Stopwatch) bool {
	p := t.profile
	longestWork := rig.Locked(&p.mu, func() time.Duration { return p.longestWork })
	return t.AreAtRest() || clock.Total > p.deferredWork()+2*longestWork
}

// AreAtRest reports whether the polls have found nothing since the last activity, and no job can be in the middle of its work.
func (t *Tracker) AreAtRest() bool {
	free := slices.DeleteFunc(t.liveWorkers(), (*Worker).isStalled)
	if slices.ContainsFunc(t.allWorkers(), func(w *Worker) bool { return w.process.instance.IsShuttingDown() }) {
		return false
	}
	hasBrokenJob := t.hasBrokenJob()

	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	quiet := time.Since(t.lastActivity)
	for kind, interval := range t.awaitedPolls() {
		if t.isPollOwed(free, kind, quiet < 2*interval+instance.DefaultPatience) {
			return false
		}
	}
	return quiet >= t.leastQuiet(hasBrokenJob) && !slices.ContainsFunc(free, (*Worker).mayBeBusy)
}

// Each function below needs the mutex of the profile.

// awaitedPolls returns the polls that can find a job, with their intervals. After a pause that is each poll, because any may be a sweeper's.
func (t *Tracker) awaitedPolls() map[string]time.Duration {
	p := t.profile
	polls := p.pollIntervals()
	if t.mayNeedSweep {
		return polls
	}
	if p.claim != "" || t.hasResults {
		maps.DeleteFunc(polls, func(kind string, _ time.Duration) bool { return kind != p.claim })
	}
	if p.stops == nil && p.RunApart() && len(p.queues) > 0 { // the claim is not known yet, but the queue is
		maps.DeleteFunc(polls, func(kind string, _ time.Duration) bool { return !p.blocks(kind) })
	}
	return polls
}

// isPollOwed reports whether the kit still waits for a kind of poll. One worker has to send it after the last activity, unless its time
// is over. A new worker has to send its first claim in any case.
func (t *Tracker) isPollOwed(workers []*Worker, kind string, mayStillCome bool) bool {
	p := t.profile
	hasCome := slices.ContainsFunc(workers, func(w *Worker) bool { return w.lastPoll[kind].After(t.lastActivity) || w.waitsIn(kind) })
	if !hasCome && mayStillCome {
		return true
	}
	if kind != p.claim || (hasCome && p.isSole(kind)) {
		return false
	}
	return slices.ContainsFunc(workers, func(w *Worker) bool {
		return w.lastPoll[kind].IsZero() && w.movedAt.IsZero() && !w.waitsIn(kind)
	})
}

// leastQuiet is the silence that no request can replace, because a job may work without sending any.
func (t *Tracker) leastQuiet(hasBrokenJob bool) (least time.Duration) {
	p := t.profile
	if len(t.passed) > 0 {
		least = min(2*p.longestWork, p.longestWork+instance.DefaultPatience) + timeout.CheckEvery
	}
	if t.isMidway() && !hasBrokenJob {
		least = max(least, batchedMarkDelay)
	}
	if p.claim == "" { // no poll shows that the queue is empty
		least = max(least, min(2*p.Takes, p.deferredWork()))
	}
	if t.mayNeedSweep && p.sweepsAtStart {
		least = max(least, instance.DefaultPatience)
	}
	return least
}

// isMidway reports whether an undisturbed job has not come to its last stop yet.
func (t *Tracker) isMidway() bool {
	perJob, passed := t.profile.stopsPerJob, len(t.passed)
	if perJob == 0 || t.profile.hasEvents() {
		return false
	}
	return passed < perJob*t.highestMessage && passed%perJob > 0
}

func (w *Worker) mayBeBusy() bool {
	return w.awaitsReply() || w.mayBeInJob() || w.mayRetry()
}

// awaitsReply reports whether a request is on its way that may belong to a job.
func (w *Worker) awaitsReply() bool {
	for at, arrived := range w.pending {
		kind, age := statement.Kind(at.Request), time.Since(arrived)
		if !w.profile.mayBePoll(kind) && at.Number > 0 && age < instance.DefaultPatience {
			return true
		}
		// While the first claim since the last activity has the job locked, another worker skips it and finds nothing.
		isFirstClaim := w.profile.isClaim(kind) && w.lastPoll[kind].Before(w.tracker.lastActivity)
		if isFirstClaim && !statement.MayBlock(at.Request) && age < slowRequest {
			return true
		}
	}
	return false
}

// mayBeInJob reports whether the worker has not asked for the next job since its last one moved. The poll of another worker says
// nothing about that.
func (w *Worker) mayBeInJob() bool {
	claim := w.profile.claim
	if claim == "" || time.Since(w.movedAt) >= slowRequest {
		return false
	}
	return w.lastPoll[claim].Before(w.movedAt) && !w.waitsIn(claim)
}

// mayRetry reports whether a driver can still be in its back-off after a fault. Nothing shows that on the wire.
func (w *Worker) mayRetry() bool { return time.Since(w.failedAt) < instance.DefaultPatience }

// waitsIn reports whether a blocking poll of this kind has found no job.
func (w *Worker) waitsIn(kind string) bool {
	for at, arrived := range w.pending {
		r := at.Request
		if !statement.MayBlock(r) || statement.Kind(r) != kind || w.profile.isPrivatePop(r) {
			continue
		}
		if min(time.Since(arrived), time.Since(w.tracker.lastActivity)) > timeout.CheckEvery {
			return true
		}
	}
	return false
}
