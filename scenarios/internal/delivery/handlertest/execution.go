package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// execution is one run of one plan: some messages, and some consumers of its own.
type execution struct {
	*rig.Run
	suite *suite
	mode
	placed
	jobs         *jobs.Tracker
	jobConsumers sync.Map // by their *jobs.Process
	messages     *observe.Messages
	resent       map[int]adapters.Message // by message: its event under another id
	consumers    []*consumer              // by worker; nil: it has not started yet
	used         []*consumer              // all that it ever had
	numbers      []int                    // deliveries so far, by message

	hangs     bool          // a delivery does not return
	skipped   bool          // a step could not be taken
	cutShort  string        // the time that the kit did not let pass
	planned   time.Duration // by clock steps
	unplanned time.Duration // by which the steps took longer than their pauses and their work
	leaks     bool          // a transaction has outlived its delivery
	outlasted bool          // a stalled worker has outlived an aged lease
	metStale  bool          // see [execution.metStaleConnection]
	agedLive  bool          // the data was aged under a worker that was at work

	tookStandby bool
	gathered    []*instance.Stop // see [execution.gather]
	sleeps      atomic.Int64     // see [delivery.awaitEnd]

	deliveries []*delivery // Mu guards it
}

func (s *suite) newExecution(p *plan.Plan, l *rig.Lane, m mode) *execution {
	messages := s.Sender.New(len(p.Keys))
	x := &execution{
		Run: s.NewRun(p, l), suite: s, mode: m, placed: s.place(p, m, s.stateOf(l)), messages: messages, resent: map[int]adapters.Message{},
		consumers: make([]*consumer, len(p.Zones)), numbers: make([]int, len(messages.All)),
	}
	x.jobs = s.jobs.Track(x.Run, executionOfJobs{x}, messages, m.ofJobs())
	if m.may(playscenes.ReusedBackends) && s.reusesBackends() {
		x.Pool = l.Pool
	}
	x.KeepsData, x.Group.Blocked = m.control == playscenes.KeepsData, &s.blocked
	x.Group.ForServer = m.serverTimeout
	if s.Config.OneInstance && slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Stepwise }) {
		x.Group.Patience = lockPatience
	}
	x.Group.Patience += 2 * s.clean.takes
	for _, step := range p.Steps {
		if step.Nonce > 0 && step.Key > 0 {
			x.resent[step.Key] = x.messages.Resend(step.Key)
		}
	}
	return x
}

// takeSteps takes the steps of the plan. An error says that the kit or the harness failed, never the handler.
func (x *execution) takeSteps(ctx context.Context) error {
	for i := range x.Plan.Steps { // before the first delivery, because opening can take longer than a short lease
		if s := &x.Plan.Steps[i]; s.Verb == model.Deliver {
			if _, err := x.consumer(ctx, s); err != nil {
				return err
			}
		}
		if x.Plan.Steps[i].Point == plan.InJob {
			if err := x.startWorkers(ctx, len(x.consumers)); err != nil {
				return err
			}
		}
	}
	if err := x.adoptKept(ctx); err != nil {
		return err
	}
	x.jobs.AwaitHeldRequests(ctx)
	x.jobs.AwaitFirstPolls(ctx)
	if slices.ContainsFunc(x.Plan.Steps, func(s plan.Step) bool { return s.Point == plan.InJob }) { // a worker that starts may look for jobs once
		timeout.Pause(ctx, x.Group.Patience/2)
	}
	x.ResetClock()
	for i := 0; i < len(x.Plan.Steps); i += x.Plan.BatchSize(i) {
		if err := x.take(ctx, x.Plan.Steps[i:i+x.Plan.BatchSize(i)]); err != nil {
			return err
		}
	}
	return nil
}

// extend adds a step to the plan and takes it.
func (x *execution) extend(ctx context.Context, s plan.Step) error {
	x.Plan.Steps = append(slices.Clip(x.Plan.Steps), s)
	return x.take(ctx, []plan.Step{s})
}

// take takes one step, or the steps of a batch, and waits until all deliveries are at rest.
func (x *execution) take(ctx context.Context, steps []plan.Step) (err error) {
	s := &steps[0]
	d := x.runningIn(s.Worker)
	switch {
	case s.Verb == plan.ClockStep:
		err = x.moveClock(ctx, s.By)
	case s.Verb == plan.ServerCrashStep:
		err = x.crashServer(ctx)
	case s.Verb == model.Deliver && len(steps) > 1 && !x.suite.clean.takesBatches:
		return x.suite.Errorf("the plan has a batch, which needs a handler of scenarios.Batch")
	case s.Verb == model.Deliver && (x.waitsForItsTurn(s) || x.comesTooEarly(s) || x.mustStart(s) && x.holdsTheirStart()):
		x.skipped = true
	case s.Verb == model.Deliver:
		if d != nil {
			err = x.letGo(ctx, d, plan.NoFault)
		}
		if err != nil || d != nil && !d.IsOver() {
			return err // a worker handles one message at a time, and this one waits for another worker
		}
		_, err = x.deliver(ctx, steps, "")
	case s.Verb != plan.NextStep && s.Verb != plan.ContinueStep && s.Verb != plan.CrashStep:
		return x.suite.Errorf("a plan for a handler cannot have the step %q", s.Verb)
	case d == nil && s.Verb == plan.ContinueStep && x.jobs.HasStalledJob():
		err = x.jobs.Resume(ctx, s.Fault)
	case d == nil:
		return nil
	case s.Verb == plan.NextStep:
		d.Take(ctx, s)
	case s.Verb == plan.ContinueStep && s.Fault == plan.Stall:
		if stop := d.Stop(); stop != nil {
			stop.Reconnect()
		}
	case s.Verb == plan.ContinueStep:
		return x.letGo(ctx, d, rig.FaultAt(d.Stop(), s.Fault))
	default:
		x.logCrash(d.consumer)
		d.consumer.Kill()
	}
	if err != nil {
		return err
	}
	if err := x.rest(ctx); err != nil || s.Point != plan.InJob && (s.Verb != model.Deliver || !x.jobs.HasOpenFault()) {
		return err
	}
	return x.jobs.Rest(ctx)
}

func (x *execution) seatOf(s *plan.Step) int {
	if s.Shared || x.suite.workers.isOneProcess {
		return 0
	}
	return s.Worker - 1
}

func (x *execution) mustStart(s *plan.Step) bool {
	c := x.consumers[x.seatOf(s)]
	return c == nil || c.IsDead() || c.IsShuttingDown()
}

// holdsTheirStart reports whether a stalled worker has locks for which the migrations of a new process could wait.
func (x *execution) holdsTheirStart() bool {
	isStalled := slices.ContainsFunc(x.running(), func(d *delivery) bool { return d.Stop() != nil }) || x.jobs.HasStalledJob()
	return x.suite.workers.starts.Load() > 0 && isStalled && x.holdsLocks()
}

// consumer returns the running consumer for a delivery. After a crash it is a new one.
func (x *execution) consumer(ctx context.Context, s *plan.Step) (*consumer, error) {
	at := x.seatOf(s)
	if c := x.consumers[at]; c != nil && c.IsCutOff() && s.Verb == model.Deliver { // only a new one may get the message
		c.jobs.NoteFault(instance.Event{At: time.Now(), What: model.WorkerCrashed})
		c.Kill()
	}
	if !x.mustStart(s) {
		return x.consumers[at], nil
	}
	if c := x.consumers[at]; c != nil {
		x.Poll(ctx, func(*timeout.Stopwatch) bool { return !c.IsShuttingDown() })
	}
	if x.suite.workers.isOneProcess {
		x.makeRoom(ctx)
	}
	_, offset := x.offsetOf(s)
	c, err := x.start(ctx, at+1, offset)
	if err == nil {
		x.consumers[at] = c
	}
	return c, err
}

// start gives the plan one more consumer.
func (x *execution) start(ctx context.Context, worker int, offset int64) (*consumer, error) {
	c, err := x.acquire(ctx, offset, func(c *consumer) { x.followJobs(ctx, c, worker) })
	if err != nil {
		return nil, err
	}
	x.used = append(x.used, c)
	if c.Spare(x.may(playscenes.SparedProcess)); c.serves.Load() == nil && x.suite.clean.warmsUp && offset == 0 {
		x.suite.warmUp(ctx, c)
	}
	c.serves.Store(x)
	return c, nil
}

func (x *execution) acquire(ctx context.Context, offset int64, follow func(*consumer)) (*consumer, error) {
	if x.startsAhead() {
		return x.takeAhead(ctx, follow)
	}
	return x.suite.take(ctx, x.Lane, x.Pool, offset, follow)
}

// begun returns all deliveries so far.
func (x *execution) begun() []*delivery {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	return slices.Clone(x.deliveries)
}

func (x *execution) last() *delivery {
	all := x.begun()
	return all[len(all)-1]
}

func (x *execution) running() []*delivery { return slices.DeleteFunc(x.begun(), (*delivery).IsOver) }

func (x *execution) runningIn(worker int) *delivery {
	for _, d := range x.running() {
		if d.step.Worker == worker {
			return d
		}
	}
	return nil
}

// sender returns the delivery for which a consumer sends a request that names this message; 0: it names none.
func (x *execution) sender(c *consumer, message int) (best *delivery, of part) {
	most := 0
	for _, d := range x.begun() {
		for _, p := range d.parts {
			rank := 0
			for _, fits := range []bool{p.message == message, d.consumer == c, !d.IsOver(), d.Stop() == nil} {
				if rank *= 2; fits {
					rank++
				}
			}
			if rank >= most {
				best, of, most = d, p, rank
			}
		}
	}
	return best, of
}

// crashServer kills the first server and starts it again. A control run only ends the connections.
func (x *execution) crashServer(ctx context.Context) error {
	s, began := x.suite, time.Now()
	if s.CanCrashServer() && !x.KeepsData {
		if err := errors.Join(s.closeIdle(ctx, x.Lane), s.workers.standby.close(ctx)); err != nil {
			return err
		}
		defer x.silence(ctx)()
	}
	happened, err := x.CrashServer(ctx)
	if err != nil {
		return s.Errorf("crash the server: %w", err)
	}
	if happened {
		x.logForAllAt(began, model.ServerCrashed, "")
	}
	x.skipped = x.skipped || !happened
	s.coverage.crashed.CompareAndSwap(false, happened && !x.KeepsData)
	for _, c := range x.used {
		c.jobs.NoteFault(instance.Event{At: time.Now(), What: model.NetworkBroken, Detail: "the server has restarted"})
		if c.worn.Store(true); x.KeepsData {
			c.Proxy.Disconnect()
		}
	}
	return nil
}

// silence keeps jobs and heartbeats from writing while the kit compares the data across a crash. It spares a worker with a second
// server, because that one stays reachable.
func (x *execution) silence(ctx context.Context) (end func()) {
	var silent []*consumer
	for _, c := range x.used {
		if c.Proxy != nil && len(x.suite.MoreUpstreams) == 0 {
			c.Proxy.Refuse(true)
			_ = timeout.Call(ctx, c.Proxy.Drain) // a late write only keeps the server under suspicion
			silent = append(silent, c)
		}
	}
	return func() {
		for _, c := range silent {
			c.Proxy.Refuse(c.IsDead())
		}
	}
}

// leavesIdle reports whether a consumer does nothing until the next plan.
func (x *execution) leavesIdle(ctx context.Context, c *consumer) bool {
	if x.suite.defersWork {
		return x.suite.keepsJobWorkers() && x.jobs.HoldForNextPlan(ctx, c.jobs)
	}
	return !c.InTransaction()
}

// rejoinTimeout is about what a start takes.
const rejoinTimeout = 2 * time.Second

// end stops the consumers that no other plan may use: none of their transactions can commit later.
func (x *execution) end(ctx context.Context) error {
	for _, d := range x.running() {
		d.consumer.Kill()
	}
	x.metStale = x.metStale || (x.may(playscenes.SparedProcess) || x.jobs.HasKeptWorker()) && x.metStaleConnection()
	var broken []*consumer
	for _, c := range x.used {
		if c.IsCutOff() && !c.IsDead() && !x.jobs.Rejoin(ctx, c.jobs, rejoinTimeout+2*x.suite.clean.takes) {
			c.worn.Store(true)
		}
		c.isSpent.CompareAndSwap(false, c.refusals.Load() >= mostRefusals)
		if c.lostConnection.Swap(false) && !x.outlivesItsFault(c) {
			c.worn.Store(true)
		}
		if c.worn.Load() || c.IsDead() || c.IsShuttingDown() || c.isSpent.Load() || x.needsNewWorkers() && !x.keepsNewWorkers && !x.suite.startsSlowly() || x.offsets != nil || !x.leavesIdle(ctx, c) {
			c.Kill() // all first, because one may wait for the lock of another
			broken = append(broken, c)
		} else {
			x.suite.put(c)
		}
	}
	var errs []error
	for _, c := range broken {
		if x.may(playscenes.SparedProcess) && !c.isSpent.Load() {
			if next := x.suite.revive(ctx, c); next != nil {
				x.suite.put(next)
				continue
			}
		}
		errs = append(errs, c.Close(ctx))
	}
	x.used = nil
	return errors.Join(errs...)
}
