package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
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
	messages  *observe.Messages
	resent    map[int]adapters.Message // by message: its event under another id
	consumers []*consumer              // by worker; nil: it has not started yet
	used      []*consumer              // all that it ever had
	numbers   []int                    // deliveries so far, by message

	hangs     bool          // a delivery does not return
	skipped   bool          // a step could not be taken
	cutShort  string        // the time that the kit did not let pass
	planned   time.Duration // by clock steps
	unplanned time.Duration // by which the steps took longer than their pauses and their work
	leaks     bool          // a transaction has outlived its delivery
	outlasted bool          // a stalled worker has outlived an aged lease
	agedLive  bool          // the data was aged under a worker that was at work

	gathered []*instance.Stop // see [execution.gather]
	sleeps   atomic.Int64     // see [delivery.awaitEnd]

	deliveries []*delivery // Mu guards it
}

func (s *suite) newExecution(p *plan.Plan, l *rig.Lane, m mode) *execution {
	x := &execution{
		Run: s.NewRun(p, l), suite: s, mode: m, placed: s.place(p, m, s.stateOf(l)), messages: s.Sender.New(len(p.Keys)), resent: map[int]adapters.Message{},
		consumers: make([]*consumer, len(p.Zones)), numbers: make([]int, len(p.Keys)),
	}
	x.KeepsData, x.Group.Blocked = m.keepsData, &s.blocked
	if s.Config.OneInstance && slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Stepwise }) {
		x.Group.Patience = lockPatience
	}
	x.Group.Patience += 2 * s.takes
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
	case s.Verb == model.Deliver && len(steps) > 1 && !x.suite.takesBatches:
		return x.suite.Errorf("the plan has a batch, which needs a handler of scenarios.Batch")
	case s.Verb == model.Deliver && x.waitsForItsTurn(s):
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
	case d == nil:
		return nil
	case s.Verb == plan.NextStep:
		d.Step(s.Fault)
	case s.Verb == plan.ContinueStep && s.Fault == plan.Stall:
		if stop := d.Stop(); stop != nil {
			stop.Reconnect()
		}
	case s.Verb == plan.ContinueStep:
		return x.letGo(ctx, d, faultAt(d.Stop(), s.Fault))
	default:
		x.logCrash(d.consumer)
		d.consumer.Kill()
	}
	if err != nil {
		return err
	}
	return x.rest(ctx)
}

// consumer returns the running consumer for a delivery. After a crash it is a new one.
func (x *execution) consumer(ctx context.Context, s *plan.Step) (*consumer, error) {
	at := s.Worker - 1
	if s.Shared || x.suite.isOneProcess {
		at = 0
	}
	if c := x.consumers[at]; c != nil && !c.IsDead() {
		return c, nil
	}
	if x.suite.isOneProcess {
		x.makeRoom(ctx)
	}
	var pool *proxy.SessionPool
	if x.pooled && x.suite.reusing() != nil {
		pool = x.suite.stateOf(x.Lane).pool
	}
	_, offset := x.offsetOf(s)
	c, err := x.suite.take(ctx, x.Lane, pool, offset)
	if err != nil {
		return nil, err
	}
	x.consumers[at], x.used = c, append(x.used, c)
	if c.serves.Load() == nil && x.suite.warmsUp && offset == 0 {
		x.suite.warmUp(ctx, c)
	}
	c.serves.Store(x)
	return c, nil
}

// begun returns all deliveries so far.
func (x *execution) begun() []*delivery {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	return slices.Clone(x.deliveries)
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
		if err := s.closeIdle(ctx, x.Lane); err != nil {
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
	s.crashed.CompareAndSwap(false, happened && !x.KeepsData)
	for _, c := range x.used {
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

// end stops the consumers that no other plan may use: none of their transactions can commit later.
func (x *execution) end(ctx context.Context) error {
	for _, d := range x.running() {
		d.consumer.Kill()
	}
	var errs []error
	for _, c := range x.used {
		if c.worn.Load() || c.IsDead() || c.InTransaction() || x.fresh || x.offsets != nil || x.suite.Config.DeferredWork > 0 {
			errs = append(errs, c.Close(ctx))
		} else {
			x.suite.put(c)
		}
	}
	x.used = nil
	return errors.Join(errs...)
}
