package jobs

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Process is the part of a job worker that outlives a plan. A real process takes seconds to start, so the next plan may take it.
// Between the two plans its requests wait, so that it sees no half-restored data.
type Process struct {
	instance *instance.Instance
	worker   atomic.Pointer[Worker] // in the latest plan

	hasPolled       atomic.Bool
	isBetweenPlans  atomic.Bool
	heldRequests    atomic.Int32 // between plans
	mayHaveTimedOut atomic.Bool  // the client of such a request
}

// NewProcess returns a process that no plan follows yet.
func NewProcess(i *instance.Instance) *Process { return &Process{instance: i} }

// Worker returns nil if no plan follows the jobs of this process.
func (p *Process) Worker() *Worker { return p.worker.Load() }

// HasMetFault reports whether a fault of the present plan has hit the job worker.
func (p *Process) HasMetFault() bool {
	w := p.Worker()
	return w != nil && rig.Locked(&w.profile.mu, w.hasFailed)
}

// script hands each request to the worker of the present plan.
func (p *Process) script(outage time.Duration) instance.Script {
	return instance.Script{
		Background: func(r *proxy.Request, origin instance.Origin, deliveryIsFree bool) bool {
			return p.Worker().owns(r, origin, deliveryIsFree)
		},
		Decide:     p.decide,
		Log:        func(e instance.Event) { p.Worker().logEvent(e) },
		Concurrent: true,
		Lasts:      outage,
	}
}

func (p *Process) decide(at *instance.Stop) plan.Fault {
	r := at.Request
	if r != nil && !r.InTransaction && p.isBetweenPlans.Load() {
		p.awaitNextPlan()
	}
	w := p.Worker()
	if r != nil && !p.hasPolled.Load() && w.profile.asksForJobs(r) {
		p.hasPolled.Store(true)
	}
	return w.decide(at)
}

// shortestClientTimeout is the least time for which a client waits for a reply.
const shortestClientTimeout = time.Second

func (p *Process) awaitNextPlan() {
	began := time.Now()
	p.heldRequests.Add(1)
	defer p.heldRequests.Add(-1)
	for p.isBetweenPlans.Load() && !p.instance.IsDead() {
		timeout.Pause(p.instance.Env.Alive, timeout.CheckEvery)
	}
	if time.Since(began) > shortestClientTimeout {
		p.mayHaveTimedOut.Store(true)
	}
}

// AwaitHeldRequests lets the requests end whose client has given up between two plans. In this plan they would count as faults, and a
// pop without a client would lose its job.
func (t *Tracker) AwaitHeldRequests(ctx context.Context) {
	workers := t.allWorkers()
	t.run.Poll(ctx, func(*timeout.Stopwatch) bool {
		return !slices.ContainsFunc(workers, func(w *Worker) bool { return w.process.heldRequests.Load() > 0 })
	})
	mayHaveTimedOut := false
	for _, w := range workers {
		if w.process.mayHaveTimedOut.Swap(false) {
			mayHaveTimedOut = true
		}
	}
	if mayHaveTimedOut {
		timeout.Pause(ctx, instance.DefaultPatience)
	}
}

// firstPollTimeout is the time that a server gets for its start, too.
const firstPollTimeout = 20 * time.Second

// AwaitFirstPolls waits until each new process asks for jobs. If one never does, such as a standby, no later plan waits.
// A worker in the test's process starts at once. But an outage could hit its set-up, after which production would start it again.
func (t *Tracker) AwaitFirstPolls(ctx context.Context) {
	p := t.profile
	hasOutage := slices.ContainsFunc(t.run.Plan.Steps, func(step plan.Step) bool { return step.Fault == plan.Outage })
	isAnyStarting := func() bool {
		return slices.ContainsFunc(t.liveWorkers(), func(w *Worker) bool {
			return (hasOutage || w.process.instance.HasProcesses()) && !w.process.hasPolled.Load()
		})
	}
	if !isAnyStarting() || !p.hasCommonPoll() || p.maySitIdle.Load() {
		return
	}
	defer activity.Of(ctx).AwaitStart()()
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		if clock.Total > firstPollTimeout {
			p.maySitIdle.Store(true)
		}
		return p.maySitIdle.Load() || !isAnyStarting()
	})
}

// FinishCleanJobs is for a plan that only learns from deliveries, and does not look at their jobs. Waiting for those is faster than
// new processes for the next plan.
func (t *Tracker) FinishCleanJobs(ctx context.Context) error {
	if t.hasLooked || t.hasBrokenJob() || len(t.runningDeliveries()) > 0 {
		return nil
	}
	err := t.Rest(ctx)
	t.areDone = t.AreAtRest()
	return err
}

// HoldForNextPlan reports whether a process can go on in another plan, and then holds its requests. A job that has failed or is
// not done may still be in its memory.
func (t *Tracker) HoldForNextPlan(ctx context.Context, process *Process) bool {
	mu, w := &t.profile.mu, process.Worker()
	if !t.areDone || w == nil || w.isStalled() {
		return false
	}
	if !process.instance.HasProcesses() { // a new one costs nothing
		return false
	}
	if rig.Locked(mu, func() bool { return w.hasFailed() || w.outage != "" }) {
		return false
	}
	process.isBetweenPlans.Store(true)
	isQuiet := false
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		isQuiet = !process.instance.InTransaction() && !rig.Locked(mu, w.awaitsAnyReply)
		return isQuiet || clock.Total > instance.DefaultPatience
	})
	return isQuiet
}

// awaitsAnyReply leaves out a blocking poll. The caller holds the mutex.
func (w *Worker) awaitsAnyReply() bool {
	for at := range w.pending {
		if at.Number > 0 && !statement.MayBlock(at.Request) {
			return true
		}
	}
	return false
}

// CanOutliveCrash reports whether the job worker can go on while a crash cuts off the web process beside it. A job that waits for a
// lock has to die with that process.
func (p *Process) CanOutliveCrash() bool {
	w := p.Worker()
	return !w.profile.outlastsCutOff.Load() && !rig.Locked(&w.profile.mu, w.awaitsAnyReply)
}

// Rejoin reports whether another plan can use a web process that was cut off. One that has not answered in time keeps trying, so it
// gets real crashes from then on.
func (t *Tracker) Rejoin(ctx context.Context, process *Process, within time.Duration) bool {
	t.hasKeptWorker = true
	hasAnswered := process.instance.Rejoin(ctx, within)
	if !hasAnswered {
		t.profile.outlastsCutOff.Store(true)
	}
	return hasAnswered
}
