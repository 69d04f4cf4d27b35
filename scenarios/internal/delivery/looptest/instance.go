package looptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// instance is one process of the team's program, from its start to its end. It has connections of its own.
type instance struct {
	worker   int
	client   adapters.BrokerProxy
	database *proxy.Proxy // nil: the loop has none
	alive    context.Context
	die      func() // ends alive. The database's connections close with it.
	ctx      context.Context
	ask      func() // asks the loop to end
	done     chan struct{}
	received int            // messages
	unseen   map[int]*fault // by partition: the commit in progress loses its reply
}

const (
	// startsInVain is how often a loop may return before it has received a message.
	startsInVain = 3
	// restartPause is what a supervisor waits before it starts a program again.
	restartPause = 10 * time.Millisecond
	maxDoublings = 6 // of that pause, if the loop ends again and again
	// endsWithin is how long a loop may take to end once its context has ended.
	endsWithin = 5 * time.Second
)

// start starts an instance. If its loop returns by itself, another instance follows.
func (x *execution) start(ctx context.Context, worker int) error {
	i, env, err := x.open(ctx, worker)
	if err != nil {
		return err
	}
	x.mu.Lock()
	x.instances = append(x.instances, i)
	if x.ending {
		x.mu.Unlock()
		i.kill(ctx)
		close(i.done)
		return nil
	}
	for len(x.running) < worker {
		x.running = append(x.running, nil)
	}
	x.running[worker-1], x.lastStart = i, i
	x.add(model.DeliveryEvent{Worker: worker, What: model.LoopStarted})
	x.mu.Unlock()
	loopEnv := adapters.LoopEnv{Env: env, Client: i.client, Message: func(value []byte) adapters.Message { return x.receive(ctx, i, value) }}
	x.suite.loops.Add(1)
	go func() {
		defer x.suite.loops.Done()
		defer close(i.done)
		goexit.Run(ctx, func() error { return x.suite.Loop.Run(i.ctx, loopEnv) }, func(err error) { x.returned(ctx, i, err) })
	}()
	return nil
}

// open opens the proxies of an instance.
func (x *execution) open(ctx context.Context, worker int) (i *instance, env adapters.Env, err error) {
	i = &instance{worker: worker, done: make(chan struct{}), unseen: map[int]*fault{}}
	i.alive, i.die = context.WithCancel(context.WithoutCancel(ctx))
	i.ctx, i.ask = context.WithCancel(i.alive)
	env = adapters.Env{Alive: i.alive, Namespace: x.suite.namespace, Worker: worker, Now: time.Now}
	if i.client, err = x.broker.Connect(ctx, x.hooksOf(ctx, i)); err != nil {
		return nil, env, fmt.Errorf("scenarios: %s: proxy in front of the broker: %w", x.suite.Name, err)
	}
	if i.database, err = playscenes.OpenProxy(x.suite.Harness, &env); err != nil {
		return nil, env, errors.Join(fmt.Errorf("scenarios: %s: proxy in front of the database: %w", x.suite.Name, err), i.client.Close())
	}
	return i, env, nil
}

// returned notes that a loop has returned, and starts it again if nobody has asked it to end.
func (x *execution) returned(ctx context.Context, i *instance, err error) {
	if i.isDead() {
		return
	}
	asked := i.ctx.Err() != nil
	text := ""
	if err != nil && !asked {
		text = err.Error()
	}
	x.mu.Lock()
	x.add(model.DeliveryEvent{Worker: i.worker, What: model.LoopReturned, Detail: text})
	if i.received == 0 && !asked {
		x.inVain++
	}
	if text != "" {
		x.lastError = err
	}
	inVain, returns := x.inVain, x.returns
	x.returns++
	x.mu.Unlock()
	i.kill(ctx)
	if inVain == startsInVain {
		_ = x.misused("%s", cmp.Or(x.withoutCall(),
			fmt.Sprintf("your loop returned %d times before it had received a message; it has to run until its context ends; it returned: %v", startsInVain, err)))
	}
	x.startAgain(ctx, i, restartPause<<min(returns, maxDoublings))
}

// startAgain starts a new instance in the place of one that has ended, as a supervisor does.
func (x *execution) startAgain(ctx context.Context, ended *instance, pause time.Duration) {
	x.mu.Lock()
	if x.running[ended.worker-1] == ended {
		x.running[ended.worker-1] = nil
	}
	again := !x.ending && ctx.Err() == nil
	if again {
		x.restarts.Add(1)
	}
	x.mu.Unlock()
	if !again {
		return
	}
	go func() {
		defer x.restarts.Done()
		timeout.Pause(ctx, pause)
		if err := x.start(ctx, ended.worker); err != nil {
			_ = x.fail("start the loop again", err)
		}
	}()
}

func (i *instance) isDead() bool { return i.alive.Err() != nil }

// kill ends an instance as the death of its process does: the connections first, so that nothing that reacts to the end of a
// context can still reach a server.
func (i *instance) kill(ctx context.Context) {
	i.client.Cut(ctx)
	if i.database != nil {
		i.database.Cut()
	}
	i.die()
}

// killAll kills the instances that run.
func (x *execution) killAll(ctx context.Context) {
	running := x.stopRestarts(model.WorkerCrashed)
	for _, i := range running {
		i.kill(ctx)
	}
}

// askAll asks the instances to end, so that they commit what they have finished. It kills those that do not end in time.
func (x *execution) askAll(ctx context.Context) error {
	running := x.stopRestarts(model.ContextEnded)
	for _, i := range running {
		i.ask()
	}
	for w := timeout.NewStopwatch(); len(running) > 0; {
		select {
		case <-running[0].done:
			running = running[1:]
			continue
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(timeout.CheckEvery):
		}
		if w.Tick(time.Time{}); w.Total > endsWithin {
			_ = x.misused("your loop did not return within %v after its context had ended; pass the context to everything that waits, and close the client", endsWithin)
			x.killAll(ctx)
			return nil
		}
	}
	return nil
}

// stopRestarts returns the instances that run, and starts no other one. The log says what happens to them next.
func (x *execution) stopRestarts(what model.DeliveryStep) (running []*instance) {
	x.mu.Lock()
	x.ending = true
	x.mu.Unlock()
	x.restarts.Wait()
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, i := range x.running {
		if i != nil && !i.isDead() {
			x.add(model.DeliveryEvent{Worker: i.worker, What: what, Detail: model.EndOfTest})
			running = append(running, i)
		}
	}
	return running
}

// closeAll waits until the database has ended the sessions of all instances: none of their transactions can commit later.
func (x *execution) closeAll(ctx context.Context) error {
	x.mu.Lock()
	ended := x.instances
	x.instances = nil
	x.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout.OfConnectionEnd)
	defer cancel()
	var errs []error
	for _, i := range ended {
		if i.database != nil {
			_ = i.database.Drain(ctx) // after an error, Close ends the server's side itself
			errs = append(errs, i.database.Close())
		}
		i.die()
		errs = append(errs, i.client.Close())
	}
	return errors.Join(errs...)
}
