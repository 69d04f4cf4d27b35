package handlertest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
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

// This file says when the processes of a job worker are ready, and hands them on from plan to plan. Between two plans a worker's
// requests wait, so that it sees no restore half done.

// awaitFirstPolls waits until each new process asks for jobs. It gives up for good if one does not, such as a standby.
func (x *execution) awaitFirstPolls(ctx context.Context) {
	known := &x.suite.jobs
	isStarting := func(b *background) bool { return b.consumer.HasProcesses() && !b.consumer.hasPolled.Load() }
	if !slices.ContainsFunc(x.liveBackgrounds(), isStarting) || !known.hasCommonPoll() || known.maySitIdle.Load() {
		return
	}
	defer activity.Of(ctx).AwaitStart()()
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		known.maySitIdle.CompareAndSwap(false, w.Total > pollsWithin)
		return known.maySitIdle.Load() || !slices.ContainsFunc(x.liveBackgrounds(), isStarting)
	})
}

// pollsWithin is the time that a server gets for its start, too.
const pollsWithin = 20 * time.Second

// hasCommonPoll reports whether each idle worker keeps sending some request.
func (j *jobProfile) hasCommonPoll() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for kind := range j.recurring() {
		if !j.isSole(kind) {
			return true
		}
	}
	return false
}

// asksForJobs reports whether a request is the claim, or any poll while the claim is unknown.
func (j *jobProfile) asksForJobs(stop *instance.Stop) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	kind := statement.Kind(stop.Request)
	if len(j.queues) > 0 {
		return statement.PoppedKeys(stop.Request) != nil && !j.isPrivatePop(stop.Request)
	}
	if j.claim != "" && !j.isSole(j.claim) {
		return kind == j.claim
	}
	return statement.MayBlock(stop.Request) || j.recurring()[kind] > 0
}

// notePop notes at which keys an idle worker waits. It needs mu.
func (j *jobProfile) notePop(r *proxy.Request, worker int) {
	for _, key := range statement.PoppedKeys(r) {
		if first, isKnown := j.poppedBy[key]; !isKnown {
			j.poppedBy[key] = worker
		} else if first != worker {
			j.queues[key] = true
		}
	}
}

// isPrivatePop reports whether a worker waits at none of the keys that all workers share. It then waits for no job, but for an answer,
// as Celery does when it starts. It needs mu.
func (j *jobProfile) isPrivatePop(r *proxy.Request) bool {
	keys := statement.PoppedKeys(r)
	return len(j.queues) > 0 && keys != nil && !slices.ContainsFunc(keys, func(key string) bool { return j.queues[key] })
}

// hasSeenIdleWorkers reports whether the workers poll, and have come to their common queue if they block.
func (j *jobProfile) hasSeenIdleWorkers() bool {
	return j.hasCommonPoll() && rig.Locked(&j.mu, func() bool { return len(j.poppedBy) == 0 || len(j.queues) > 0 })
}

// decideInJob is [instance.Script.Decide] for all plans of a worker.
func (c *consumer) decideInJob(stop *instance.Stop) plan.Fault {
	if stop.Request != nil && !stop.Request.InTransaction && c.isBetweenPlans.Load() {
		c.awaitNextPlan()
	}
	b := c.background.Load()
	if stop.Request != nil && !c.hasPolled.Load() {
		c.hasPolled.CompareAndSwap(false, b.of.suite.jobs.asksForJobs(stop))
	}
	return b.decide(stop)
}

// shortestTimeout is the least time for which a client waits for a reply.
const shortestTimeout = time.Second

func (c *consumer) awaitNextPlan() {
	began := time.Now()
	c.heldRequests.Add(1)
	defer c.heldRequests.Add(-1)
	for c.isBetweenPlans.Load() && !c.IsDead() {
		timeout.Pause(c.Env.Alive, timeout.CheckEvery)
	}
	c.mayHaveTimedOut.CompareAndSwap(false, time.Since(began) > shortestTimeout)
}

// awaitHeldRequests lets the requests end whose client has given up between two plans. In this plan they would count as faults, and a
// pop without a client would lose its job.
func (x *execution) awaitHeldRequests(ctx context.Context) {
	x.Poll(ctx, func(*timeout.Stopwatch) bool {
		return !slices.ContainsFunc(x.used, func(c *consumer) bool { return c.heldRequests.Load() > 0 })
	})
	mayHaveTimedOut := false
	for _, c := range x.used {
		mayHaveTimedOut = c.mayHaveTimedOut.Swap(false) || mayHaveTimedOut
	}
	if mayHaveTimedOut {
		timeout.Pause(ctx, instance.DefaultPatience)
	}
}

// tryKeepingWorkers allows that shortcut if a worker does a job on restored data, as a new one does.
func (s *suite) tryKeepingWorkers(ctx context.Context) error {
	if !s.keepsJobWorkers() {
		return nil
	}
	for range 2 {
		o, err := s.play(ctx, s.workload.firstScene(), s.quickly())
		if err != nil {
			return err
		}
		if o.Violated() || o.Log.Has(model.HandlerError) || o.Log.Has(model.WorkerCrashed) {
			return s.keepNoWorkers(ctx)
		}
	}
	return nil
}

// tryKeepingForOracle is [observe.Oracle.TryUsedWorker]. The oracle would learn wrong results from a worker that keeps the id of a row.
func (s *suite) tryKeepingForOracle(ctx context.Context, isUsual func(observe.Result) bool) error {
	if !s.keepsJobWorkers() {
		return nil
	}
	works := false
	err := s.execute(ctx, planOfClean(1), s.quickly(), func(ctx context.Context, x *execution) error {
		result, err := x.deliverCleanly(ctx, []int{1}, 0)
		works = err == nil && isUsual(result)
		return err
	})
	if works || err != nil && !errors.Is(err, observe.ErrRefused) {
		return err
	}
	return s.keepNoWorkers(ctx)
}

func (s *suite) keepNoWorkers(ctx context.Context) error {
	s.jobs.mayKeepWorkers = false
	s.Observe("each plan got new workers, because one that had done a job failed on restored data")
	return s.closeIdle(ctx, s.First)
}

func (s *suite) keepsJobWorkers() bool {
	return s.jobs.mayKeepWorkers && !s.isOneProcess && s.Allowed().Has(playscenes.KeptJobWorkers)
}

// leaveJobWorkers plays a clean plan, so that a control run finds workers that have been kept.
func (s *suite) leaveJobWorkers(ctx context.Context, m mode) error {
	m = m.onNewWorkers()
	m.keepsNewWorkers = true
	return s.execute(ctx, planOf(s.story("")+"; w2 deliver k1"), m, func(ctx context.Context, x *execution) error {
		_, err := x.compare(ctx)
		return err
	})
}

// closeSurplus ends the idle workers that a plan does not take before its first delivery. They would take its jobs unseen, because
// a blocking poll waits at the server. For the same reason, a fault at the claim needs new workers.
func (x *execution) closeSurplus(ctx context.Context) error {
	s, room := x.suite, x.workersAtFirst()
	if x.purpose == searching {
		room = max(room, mostRacers)
	}
	if x.breaksClaim || !s.keepsJobWorkers() || !x.may(playscenes.KeptJobWorkers) {
		room = 0
	}
	var surplus []*consumer
	s.mu.Lock()
	s.idle = slices.DeleteFunc(s.idle, func(c *consumer) bool {
		if c.lane != x.Lane {
			return false
		}
		if room > 0 && c.pool == x.Pool && !c.IsDead() {
			room--
			return false
		}
		surplus = append(surplus, c)
		return true
	})
	s.mu.Unlock()
	var errs []error
	for _, c := range surplus {
		errs = append(errs, c.Close(ctx))
	}
	return errors.Join(errs...)
}

// mostRacers is the number of workers in a schedule with a start state.
const mostRacers = 3

// adoptKept lets the idle workers that [execution.closeSurplus] has left work on the plan's jobs.
func (x *execution) adoptKept(ctx context.Context) error {
	s := x.suite
	hasIdle := func() bool {
		return slices.ContainsFunc(s.idle, func(c *consumer) bool { return c.lane == x.Lane && c.pool == x.Pool && !c.IsDead() })
	}
	for s.defersWork && x.purpose == searching && rig.Locked(&s.mu, hasIdle) {
		if _, err := x.start(ctx, len(x.used)+1, 0); err != nil {
			return err
		}
	}
	return nil
}

// workersAtFirst counts those that [execution.takeSteps] starts. A plan without steps gets them later, and has at least one.
func (x *execution) workersAtFirst() int {
	if x.purpose == probingConnections {
		return len(x.consumers)
	}
	seats := map[int]bool{}
	for i := range x.Plan.Steps {
		switch s := &x.Plan.Steps[i]; {
		case s.Point == plan.InJob:
			return len(x.consumers)
		case s.Verb == model.Deliver:
			seats[x.seatOf(s)] = true
		}
	}
	return max(len(seats), 1)
}

// finishCleanJobs is for a plan that only learns from deliveries. Waiting for their jobs is faster than new processes.
func (x *execution) finishCleanJobs(ctx context.Context) error {
	if !x.suite.keepsJobWorkers() || x.hasLooked || x.mayHaveBrokenJob() || len(x.running()) > 0 {
		return nil
	}
	err := x.restJobs(ctx)
	x.areJobsDone = x.areJobsAtRest()
	return err
}

// holdForNextPlan reports whether a job worker can go on in another plan, and then holds its requests. A job that has failed or is
// not done may still be in its memory.
func (x *execution) holdForNextPlan(ctx context.Context, c *consumer) bool {
	known, b := &x.suite.jobs, c.background.Load()
	if !x.suite.keepsJobWorkers() || !x.areJobsDone || b == nil || b.Stop() != nil || !c.HasProcesses() {
		return false
	}
	if rig.Locked(&known.mu, func() bool { return b.hasFailed() || b.outage != "" }) {
		return false
	}
	c.isBetweenPlans.Store(true)
	isQuiet := false
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		isQuiet = !c.InTransaction() && !rig.Locked(&known.mu, b.awaitsAnyReply)
		return isQuiet || w.Total > instance.DefaultPatience
	})
	return isQuiet
}

// awaitsAnyReply leaves out a blocking poll. It needs the mutex of [jobProfile].
func (b *background) awaitsAnyReply() bool {
	for stop := range b.arrived {
		if stop.Number > 0 && !statement.MayBlock(stop.Request) {
			return true
		}
	}
	return false
}
