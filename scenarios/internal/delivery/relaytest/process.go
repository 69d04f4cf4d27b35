package relaytest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// process is a writer or a relay.
type process struct {
	*rig.Program

	// The mutex of the execution guards the rest.
	after      map[*event]*requestsAfter
	statements map[string]bool // that the log shows; a relay repeats them for ever
}

func (p *process) env() adapters.LoopEnv {
	return adapters.LoopEnv{Env: p.Env, Client: p.Client, Message: func(value []byte) adapters.Message { return adapters.Message{Body: value} }}
}

func (p *process) step(e *event, what deliverylog.Step) deliverylog.Event {
	return deliverylog.Event{Message: e.number, Worker: p.Env.Worker, What: what}
}

// open connects a new process to the servers and the broker. It returns nil after an error.
func (x *execution) open(ctx context.Context, worker int) *process {
	passAll := adapters.CommitHooks{Before: func(adapters.Commit) adapters.CommitAnswer { return adapters.PassCommit }, After: func(adapters.Commit) {}}
	p := &process{Program: x.Connect(ctx, worker, passAll), after: map[*event]*requestsAfter{}, statements: map[string]bool{}}
	if p.Program == nil {
		return nil
	}
	p.Client.OnPublish(func(content []byte) (bool, func()) { return x.atPublish(ctx, p, content) })
	return p
}

func (x *execution) relayCount() int { return max(1, len(x.Plan.Zones)) }

// relays returns the relays that have started, also the dead ones.
func (x *execution) relays() []*process {
	all := rig.Locked(&x.Mu, func() []*process { return slices.Clone(x.All) })
	return slices.DeleteFunc(all, func(p *process) bool { return p.Env.Worker > x.relayCount() })
}

func (x *execution) startRelays(ctx context.Context) {
	if x.hasRelays {
		return
	}
	for n := 1; n <= x.relayCount(); n++ {
		x.startRelay(ctx, n)
	}
	x.hasRelays = true
}

// outageDuration is longer than the retries of a driver.
const outageDuration = 500 * time.Millisecond

func (x *execution) startRelay(ctx context.Context, worker int) {
	p := x.open(ctx, worker)
	if p == nil {
		return
	}
	x.Supervise(ctx, p, rig.Service{Env: p.env(), Restart: func() { x.startRelay(ctx, worker) }, Script: instance.Script{
		Lasts:  outageDuration,
		Decide: func(s *instance.Stop) plan.Fault { return x.atRequest(p, s) },
		Log:    func(e instance.Event) { x.logRequest(p, e) },
		Returned: func(err error) {
			if err != nil {
				x.lastError = err.Error()
			}
		},
	}})
}

func (x *execution) logRequest(p *process, e instance.Event) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if e.What == deliverylog.Statement {
		x.hasPolled = true
		if p.statements[e.Detail] {
			x.SkipStatement(e.Stop)
			return
		}
		p.statements[e.Detail] = true
		if e.Stop.Reply.Failed {
			x.lastError = e.Detail
		}
	}
	x.AddStop(deliverylog.Event{Worker: p.Env.Worker}, e)
}
