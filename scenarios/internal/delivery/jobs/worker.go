package jobs

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// Worker is what one instance of the code does beside its deliveries, in one plan.
type Worker struct {
	tracker *Tracker
	profile *Profile
	process *Process
	number  int // in the log

	isAtWork atomic.Bool // since the workers were last at rest
	isAged   atomic.Bool // time has passed since its last request for a job

	// The mutex of the profile guards the rest.
	call          *instance.Call // owns the requests; it lasts as long as the instance
	jobs          map[int]int    // their numbers in the log, by message
	latestMessage int            // of its last job
	outage        string         // that may have left broken connections; empty: there was none

	pending   map[*instance.Stop]time.Time // requests without a reply, and when they arrived
	lastPoll  map[string]time.Time         // by kind
	lastSent  map[string]time.Time         // by kind, for all requests
	repeats   map[exchange]int
	inJob     map[int]bool           // by connection: its open transaction has more than polls
	idlePolls map[int]*instance.Stop // by connection: its latest request that has found no job

	movedAt   time.Time // a job
	heldAt    time.Time // by [Tracker.Freeze]
	stalledAt time.Time
	loggedAt  time.Time // the beginning of its last job
	failedAt  time.Time // a job, which it may still hold

	afterEffect Delivery       // its fault waits for the end of the present effect; nil: none does
	failedWork  *instance.Stop // the latest effect or watched write that the kit has failed

	failedAfterStall bool
	// hasGivenUp says that the job has sent a request after that failure, so it does not simply retry its effect.
	hasGivenUp bool
	goesFirst  bool // see [Worker.yields]
}

// Follow gives a process its worker in this plan: a new one before its code runs, and a kept one before its requests go on.
// An outage that the plan begins in a job lasts so long.
func (t *Tracker) Follow(ctx context.Context, process *Process, number int, outage time.Duration) {
	w := &Worker{
		tracker:       t,
		profile:       t.profile,
		process:       process,
		number:        number,
		jobs:          map[int]int{},
		latestMessage: 1,
		pending:       map[*instance.Stop]time.Time{},
		lastPoll:      map[string]time.Time{},
		lastSent:      map[string]time.Time{},
		repeats:       map[exchange]int{},
		inJob:         map[int]bool{},
		idlePolls:     map[int]*instance.Stop{},
	}
	t.profile.mu.Lock() // a request may come before Go has returned
	defer t.profile.mu.Unlock()
	t.workers = append(t.workers, w)
	t.lastActivity = time.Now()

	if earlier := process.Worker(); earlier != nil {
		w.call = earlier.call
		w.pending = earlier.pending
		t.hasKeptWorker = true
		t.run.Group.Adopt(w.call)
		process.worker.Store(w)
		process.isBetweenPlans.Store(false)
		return
	}
	process.worker.Store(w)
	w.call = t.run.Group.Go(ctx, process.instance, process.script(outage), func(context.Context, *instance.Call) error {
		<-process.instance.Env.Alive.Done()
		return nil
	})
}

func (w *Worker) isStalled() bool { return w.call.Stop() != nil }

// hasFailed reports whether a job of the worker has met a fault. The caller holds the mutex.
func (w *Worker) hasFailed() bool { return !w.failedAt.IsZero() }

// owns reports whether a request is the worker's, and not that of a delivery in the same instance. deliveryIsFree says that such a
// delivery may be sending. Whatever the worker does not own belongs to the handler from then on.
func (w *Worker) owns(r *proxy.Request, origin instance.Origin, deliveryIsFree bool) bool {
	p, kind := w.profile, statement.Kind(r)
	isStarting := !w.process.hasPolled.Load()
	isPoll := p.isPoll(r) || (isStarting && p.mayBePoll(kind))
	if origin == instance.NotPortless && p.pollsArePortless.Load() {
		p.runApart.Store(true)
	}
	switch {
	case r.Role == proxy.Begin: // nobody knows yet whose transaction that is, and it changes nothing
		return true
	case r.Role == proxy.Rollback && r.InTransaction:
		return true
	case origin != instance.UnknownOrigin && p.runApart.Load():
		return origin == instance.Portless
	case isPoll && r.Role != proxy.Commit && w.tracker.messageIn(r) == 0:
		return true
	case p.handlerKinds.has(kind) && (deliveryIsFree || !p.jobKinds.has(kind)):
		return false
	case w.isAtWork.Load():
		return true
	case p.jobKinds.has(kind) && w.tracker.mode.Purpose != LearningStops:
		return true
	}
	p.handlerKinds.add(kind)
	return false
}

// pass notes that a job has come to a stop. The caller holds the mutex.
func (w *Worker) pass(s stop) {
	t := w.tracker
	if len(t.passed) > 0 && !w.movedAt.IsZero() {
		s.after = time.Since(t.lastActivity)
	}
	t.passed = append(t.passed, s)
	w.noteMove()
}

// noteMove notes that a job has done something. The caller holds the mutex.
func (w *Worker) noteMove() {
	w.isAtWork.Store(true)
	w.movedAt = time.Now()
	w.tracker.lastActivity = w.movedAt
}

// At is [instance.Call.At] for an effect of a job.
func (w *Worker) At(ctx context.Context, at *instance.Stop) error { return w.call.At(ctx, at) }

// LastAtWork returns the worker whose job has moved last, or nil. If a job calls the kit, that is probably its worker.
func (t *Tracker) LastAtWork() (last *Worker) {
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	for _, w := range t.workers {
		if w.movedAt.IsZero() {
			continue
		}
		if last == nil || w.movedAt.After(last.movedAt) {
			last = w
		}
	}
	return last
}

// AtWork returns the processes whose job can call a provider now. First comes the one whose job has moved last.
func (t *Tracker) AtWork() (processes []*Process) {
	workers := slices.DeleteFunc(t.liveWorkers(), func(w *Worker) bool { return !w.isAtWork.Load() || w.isStalled() })
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	slices.SortFunc(workers, func(a, b *Worker) int { return b.movedAt.Compare(a.movedAt) })
	for _, w := range workers {
		processes = append(processes, w.process)
	}
	return processes
}

// CrashedBetweenStops returns the dead processes whose job may have a call to a provider on its way.
func (t *Tracker) CrashedBetweenStops() (processes []*Process) {
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	for _, w := range t.workers {
		wasInJob := w.isAtWork.Load() && !w.hasFailed() && time.Since(w.movedAt) < slowRequest
		if wasInJob && w.process.instance.IsDead() {
			processes = append(processes, w.process)
		}
	}
	return processes
}
