package looptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// consumer is one instance of the team's loop, with its connection to the broker.
type consumer struct {
	*instance.Instance
	call   *instance.Call
	client adapters.BrokerProxy

	// The mutex of the execution guards the rest.
	asked    bool           // to end
	pause    time.Duration  // before the next consumer starts in its place
	unseen   map[int]*fault // by partition: the commit in progress loses its reply
	requests int            // to its database
	outage   instance.Event // the last fault of its network
	newest   *delivery
	latest   map[*message]*delivery
	sessions map[sessionID]*session
	owners   map[*instance.Stop]*delivery
}

const (
	// restartPause is what a supervisor waits before it starts a program again.
	restartPause = 10 * time.Millisecond
	maxDoublings = 6 // of that pause, if the loop ends again and again
	// endsWithin is how long a loop may take to end once its context has ended.
	endsWithin = 5 * time.Second
	// outageLasts is longer than the retries of a driver.
	outageLasts = 500 * time.Millisecond
)

func (x *execution) startAll(ctx context.Context) error {
	for range x.plan.Zones {
		x.startAnother(ctx)
	}
	return nil
}

func (x *execution) startAnother(ctx context.Context) {
	x.start(ctx, locked(x, func() int { x.workers++; return x.workers }))
}

// start starts a consumer. When it dies or its loop returns, another one follows.
func (x *execution) start(ctx context.Context, worker int) {
	c, err := x.open(ctx, worker)
	if err != nil {
		x.check("open the proxies of a consumer", err)
		return
	}
	if !x.launch(ctx, c) {
		x.check("close a consumer", c.close(ctx))
	}
}

func (x *execution) open(ctx context.Context, worker int) (c *consumer, err error) {
	c = &consumer{
		pause: restartPause, unseen: map[int]*fault{}, latest: map[*message]*delivery{}, sessions: map[sessionID]*session{}, owners: map[*instance.Stop]*delivery{},
	}
	if c.Instance, err = instance.Start(ctx, x.suite.Harness, x.lane.namespace, worker, nil); err != nil {
		return nil, err
	}
	if c.client, err = x.broker.Connect(ctx, x.hooksOf(ctx, c)); err != nil {
		return nil, errors.Join(err, c.Close(ctx))
	}
	return c, nil
}

// launch runs the loop. It reports false if the plan is ending.
func (x *execution) launch(ctx context.Context, c *consumer) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ending {
		return false
	}
	x.consumers = append(x.consumers, c)
	x.add(model.DeliveryEvent{Worker: c.Env.Worker, What: model.LoopStarted})
	c.OnKill = func() {
		c.client.Cut(ctx)
		x.startAgain(ctx, c)
	}
	script := instance.Script{
		Concurrent: true, Lasts: outageLasts,
		Decide:   func(s *instance.Stop) plan.Fault { return x.decide(ctx, c, s) },
		Log:      func(e instance.Event) { x.logStop(c, e) },
		Returned: func(err error) { x.returned(ctx, c, err) },
	}
	env := adapters.LoopEnv{Env: c.Env, Client: c.client, Message: func(value []byte) adapters.Message { return x.receive(c, value) }}
	env.Alive = observe.WithSink(env.Alive, func(ctx context.Context, r *observe.Request) (*observe.Answer, error) { return x.toProvider(ctx, c, r) })
	x.suite.loops.Add(1)
	c.call = x.group.Go(context.WithoutCancel(ctx), c.Instance, script, func(ctx context.Context, _ *instance.Call) error {
		defer x.suite.loops.Done()
		return x.suite.Loop.Run(ctx, env)
	})
	return true
}

// returned ends the process of a loop that has returned.
func (x *execution) returned(ctx context.Context, c *consumer, err error) {
	defer c.Kill()
	if client, is := c.client.(adapters.Flusher); is {
		ctx, cancel := context.WithTimeout(ctx, timeout.Grace) // a loop may leave its connection open
		defer cancel()
		client.Flush(ctx)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if _, panicked := errors.AsType[instance.PanicError](err); panicked && c.newest != nil {
		x.add(c.newest.event(model.LoopPanicked, ""))
	}
	e := model.DeliveryEvent{Worker: c.Env.Worker, What: model.LoopReturned}
	if err != nil && !c.asked {
		e.Detail = err.Error()
		x.loopError = cmp.Or(x.loopError, e.Detail)
	}
	x.add(e)
	c.pause <<= min(x.returns, maxDoublings)
	x.returns++
}

// startAgain starts a new consumer in the place of one that has ended, as a supervisor does.
func (x *execution) startAgain(ctx context.Context, ended *consumer) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if pause := ended.pause; !x.ending && ctx.Err() == nil {
		x.restarts.Go(func() {
			timeout.Pause(ctx, pause)
			x.start(ctx, ended.Env.Worker)
		})
	}
}

// running returns the consumers that are alive. The caller holds x.mu.
func (x *execution) running() []*consumer {
	return slices.DeleteFunc(slices.Clone(x.consumers), (*consumer).IsDead)
}

func (x *execution) killAll() {
	for _, c := range x.stopRestarts(model.WorkerCrashed) {
		c.Kill()
	}
}

// askAll asks the consumers to end, so that they commit what they have finished. It kills those that do not end in time.
func (x *execution) askAll(ctx context.Context) {
	for _, c := range x.stopRestarts(model.ContextEnded) {
		c.call.Cancel()
	}
	if !x.wait(ctx, endsWithin, func() bool { return len(x.running()) == 0 }) {
		x.misused("your loop did not return within %v after its context had ended; pass the context to everything that waits, and close the client", endsWithin)
		x.killUnwilling()
	}
}

// killUnwilling does what a supervisor does when the grace period is over.
func (x *execution) killUnwilling() {
	for _, c := range locked(x, x.running) {
		if locked(x, func() bool { return c.asked }) {
			x.suite.gaps.add(fmt.Sprintf("the end of an orderly stop that took more than %v; the kit killed the consumer, as a supervisor does", endsWithin))
			x.log(model.DeliveryEvent{Worker: c.Env.Worker, What: model.WorkerCrashed})
			c.Kill()
		}
	}
}

// stopRestarts returns the consumers that run, and starts no other one. The log says what happens to them next.
func (x *execution) stopRestarts(what model.DeliveryStep) []*consumer {
	x.mu.Lock()
	x.ending = true
	x.mu.Unlock()
	x.restarts.Wait()
	x.mu.Lock()
	defer x.mu.Unlock()
	running := x.running()
	for _, c := range running {
		c.asked = true
		x.add(model.DeliveryEvent{Worker: c.Env.Worker, What: what, Detail: model.EndOfTest})
	}
	return running
}

// closeAll waits until the database has ended the sessions of all consumers: none of their transactions can commit later.
func (x *execution) closeAll(ctx context.Context) (err error) {
	x.mu.Lock()
	ended := x.consumers
	x.consumers = nil
	x.mu.Unlock()
	for _, c := range ended {
		err = errors.Join(err, c.close(ctx))
	}
	x.server.Lock() // a crashed server is back before the next plan begins
	defer x.server.Unlock()
	return err
}

func (c *consumer) close(ctx context.Context) error {
	err := c.Close(ctx)
	<-c.Env.Alive.Done() // another goroutine may be in the middle of the kill
	return errors.Join(err, c.client.Close())
}
