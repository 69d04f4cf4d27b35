package relaytest

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// process is a writer or a relay, with its connections to the database and the broker.
type process struct {
	*instance.Instance
	client adapters.BrokerProxy

	// The mutex of the execution guards the rest.
	call       *instance.Call
	countdown  map[*fault]int  // of its requests, until the fault happens
	statements map[string]bool // that the log shows; a relay repeats them for ever
}

func (p *process) env() adapters.LoopEnv {
	return adapters.LoopEnv{Env: p.Env, Client: p.client, Message: func(value []byte) adapters.Message { return adapters.Message{Body: value} }}
}

func (p *process) step(e *event, what model.DeliveryStep) model.DeliveryEvent {
	return model.DeliveryEvent{Message: e.number, Worker: p.Env.Worker, What: what}
}

// open returns nil after an error. died runs when the process is dead.
func (x *execution) open(ctx context.Context, worker int, died func()) *process {
	i, err := instance.Start(ctx, x.Harness, x.namespace, worker, nil)
	if x.check(err); err != nil {
		return nil
	}
	p := &process{Instance: i, countdown: map[*fault]int{}, statements: map[string]bool{}}
	passAll := adapters.CommitHooks{Before: func(adapters.Commit) adapters.CommitAnswer { return adapters.PassCommit }, After: func(adapters.Commit) {}}
	if p.client, err = x.broker.Connect(ctx, passAll); err != nil {
		x.check(errors.Join(err, i.Close(ctx)))
		return nil
	}
	client, is := p.client.(adapters.Interceptor)
	if !is {
		x.check(errors.Join(errors.New("the broker's proxy has to implement adapters.Interceptor for a relay"), i.Close(ctx), p.client.Close()))
		return nil
	}
	client.OnPublish(func(content []byte) (bool, func()) { return x.atPublish(ctx, p, content) })
	p.OnKill = func() {
		p.client.Cut(ctx)
		died()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.processes = append(x.processes, p)
	return p
}

// launch runs the team's code, and logs its first step.
func (x *execution) launch(ctx context.Context, p *process, first model.DeliveryEvent, script instance.Script, do func(context.Context) error) *instance.Call {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.add(first)
	x.calls.Add(1)
	p.call = x.group.Go(context.WithoutCancel(ctx), p.Instance, script, func(ctx context.Context, _ *instance.Call) error {
		defer x.calls.Done()
		return do(ctx)
	})
	return p.call
}

func (x *execution) relays() int { return max(1, len(x.plan.Zones)) }

func (x *execution) startRelays(ctx context.Context) {
	for n := 1; !x.hasRelays && n <= x.relays(); n++ {
		x.startRelay(ctx, n)
	}
	x.hasRelays = true
}

func (x *execution) startRelay(ctx context.Context, worker int) {
	p := x.open(ctx, worker, func() { x.startAgain(ctx, worker) })
	if p == nil {
		return
	}
	script := instance.Script{
		Concurrent: true,
		Decide:     func(s *instance.Stop) plan.Fault { return x.atRequest(p, s) },
		Log:        func(e instance.Event) { x.logRequest(p, e) },
		Returned:   func(err error) { x.returned(ctx, p, err) },
	}
	x.launch(ctx, p, model.DeliveryEvent{Worker: worker, What: model.LoopStarted}, script, func(ctx context.Context) error { return x.Loop.Run(ctx, p.env()) })
}

func (x *execution) logRequest(p *process, e instance.Event) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e.What == model.Statement {
		if p.statements[e.Detail] {
			return
		}
		if p.statements[e.Detail] = true; e.Stop.Reply.Failed {
			x.lastError = e.Detail
		}
	}
	x.add(model.DeliveryEvent{Worker: p.Env.Worker, What: e.What, Detail: e.Detail})
}

// returned ends the process of a relay that has returned.
func (x *execution) returned(ctx context.Context, p *process, err error) {
	defer p.Kill()
	if client, is := p.client.(adapters.Flusher); is {
		ctx, cancel := context.WithTimeout(ctx, timeout.Grace) // a relay may leave its connection open
		defer cancel()
		client.Flush(ctx)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	e := model.DeliveryEvent{Worker: p.Env.Worker, What: model.LoopReturned}
	if x.returns++; err != nil {
		e.Detail, x.lastError = err.Error(), err.Error()
	}
	x.add(e)
}

// A supervisor waits before it starts a program again, and longer if that ends again and again.
const restartPause, maxDoublings = 10 * time.Millisecond, 5

func (x *execution) startAgain(ctx context.Context, worker int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if pause := restartPause << min(x.returns, maxDoublings); !x.ending && ctx.Err() == nil {
		x.restarts.Go(func() {
			timeout.Pause(ctx, pause)
			x.startRelay(ctx, worker)
		})
	}
}

func (x *execution) allProcesses() []*process {
	return locked(x, func() []*process { return x.processes })
}

// closeAll kills all processes, and waits until nothing of them can reach a server.
func (x *execution) closeAll(ctx context.Context) {
	x.mu.Lock()
	x.ending, x.healed = true, true
	x.mu.Unlock()
	x.restarts.Wait()
	for _, p := range x.allProcesses() {
		p.Kill() // all first, because one may wait for the lock of another
	}
	for _, p := range x.allProcesses() {
		x.check(p.Close(ctx))
		<-p.Env.Alive.Done() // another goroutine may be in the middle of the kill
		x.check(p.client.Close())
	}
}
