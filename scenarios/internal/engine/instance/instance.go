// Package instance starts, parks, breaks and kills the code under test, for handlers, loops and relays. The test of a store uses
// it only for calls that are stepped, held or traced.
//
// An [Instance] is one running copy of that code, behind its own proxy. A [Call] is one piece of work in it: an operation of a
// store, a delivery, or a whole loop. A call comes to a [Stop] at each request and around each effect. There it goes on, suffers a
// fault, or parks. A [Group] waits until its calls are at rest.
//
// The package knows no history and counts no effect. It tells the executor what happened, as [Event]s.
package instance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
)

// Instance stands for one process of the team's program.
type Instance struct {
	Env   adapters.Env
	Proxy *proxy.Proxy // nil: the code has no server
	// OnKill ends what else the process has, such as its connections to a broker. It runs once, before Env.Alive ends.
	OnKill func()
	// OnShutDown ends the context of the jobs that run in the test's process. An instance with a background call needs it.
	OnShutDown func()

	harness  *adapters.Harness
	attached bool // the proxy belongs to the caller
	host     *Host
	life     context.Context // ends with the instance; Env.Alive ends with its host
	end      context.CancelFunc
	dead     atomic.Bool

	databases     *databases
	callsites     *callsite.Recorder
	hasBackground atomic.Bool
	cutOff        atomic.Pointer[Call]  // at whose request the web process was cut off
	group         atomic.Pointer[Group] // of its latest call
	readAddresses sync.Map              // the hosts of that group whose addresses it has read

	mu       sync.Mutex // also guards the calls
	calls    []*Call    // that have not returned
	requests map[*proxy.Request]*Stop
	begun    map[int]int // by connection: its requests outside a transaction, each of which may begin one
	heal     func()      // ends a lasting fault; nil: there is none
	brokenIn *Call       // where the last lasting fault began
}

// Start opens the proxy of a new instance. One proxy serves all servers, because a plan counts their requests together. With a
// pool, a crash costs no new server process.
func Start(ctx context.Context, h *adapters.Harness, namespace string, worker int, pool *proxy.SessionPool) (*Instance, error) {
	i := newInstance(ctx, h, namespace, worker)
	if h.Upstream == "" {
		return i, nil
	}
	p, err := proxy.Open(proxy.Options{Name: fmt.Sprintf("w%d", worker), Upstream: h.Upstream, Pool: pool})
	if err != nil {
		return nil, err
	}
	zones.Watch(ctx, p)
	i.Proxy = p
	i.Env.Addr = p.Addr()
	for _, upstream := range h.MoreUpstreams {
		addr, err := p.AddServer(upstream)
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		i.Env.MoreAddrs = append(i.Env.MoreAddrs, addr)
	}
	p.SetGate(gate{i})
	return i, nil
}

// Attach takes control of code that already runs behind a proxy, until [Instance.Detach].
func Attach(ctx context.Context, h *adapters.Harness, namespace string, worker int, p *proxy.Proxy) *Instance {
	i := newInstance(ctx, h, namespace, worker)
	i.Proxy = p
	i.attached = true
	p.SetGate(gate{i})
	return i
}

// Detach leaves the proxy to its owner.
func (i *Instance) Detach() {
	i.Heal()
	i.Proxy.SetGate(nil)
}

func newInstance(ctx context.Context, h *adapters.Harness, namespace string, worker int) *Instance {
	host := &Host{}
	env := adapters.Env{Namespace: namespace, Worker: worker, Now: time.Now}
	env.Alive, host.end = context.WithCancel(context.WithValue(context.WithoutCancel(ctx), hostKey{}, host))
	return newLife(h, env, host)
}

// newLife makes an instance that replaces the current one of its host.
func newLife(h *adapters.Harness, env adapters.Env, host *Host) *Instance {
	i := &Instance{harness: h, Env: env, host: host, requests: map[*proxy.Request]*Stop{}, begun: map[int]int{}, databases: &databases{}}
	i.callsites = callsite.Of(env.Alive)
	i.life, i.end = context.WithCancel(env.Alive)
	host.mu.Lock()
	defer host.mu.Unlock()
	host.instance = i
	return i
}

// IsDead reports whether the instance was killed.
func (i *Instance) IsDead() bool { return i.dead.Load() }

// Kill ends the instance as the death of its process does: the connections first, so that nothing that reacts to the end of a
// context can still reach a server.
func (i *Instance) Kill() {
	if i.dead.Swap(true) {
		return
	}
	i.Heal()
	if i.attached {
		i.Proxy.Cut()
	} else if i.Proxy != nil {
		i.Proxy.Refuse(true) // the port stays taken, or a retry of the dead code could reach another instance's proxy
	}
	if i.OnKill != nil {
		i.OnKill()
	}
	if i.host.stop(false) {
		i.host.end()
	}
	i.end()
	for _, c := range i.running() {
		c.group.changed()
	}
}

// Close kills the instance, and waits until the server has ended its sessions: none of its transactions can commit later.
func (i *Instance) Close(ctx context.Context) error {
	i.Spare(false)
	i.Kill()
	if i.HasProcesses() { // they may have been spared before
		i.host.stop(true)
		i.host.end()
	}
	if i.Proxy == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout.OfConnectionEnd)
	defer cancel()
	_ = i.Proxy.Drain(ctx) // after an error, Close ends the server's side itself
	return i.Proxy.Close()
}

// Heal ends an outage or a network fault.
func (i *Instance) Heal() {
	i.mu.Lock()
	heal := i.heal
	i.heal = nil
	i.mu.Unlock()
	if heal != nil {
		heal()
	}
}

// healAfter ends a lasting fault when a call returns. A fault that began in a job goes on, unless the call has failed and comes again.
func (i *Instance) healAfter(c *Call, err error) {
	i.mu.Lock()
	isOfJob := i.brokenIn != nil && i.brokenIn != c && i.brokenIn.script.Background != nil
	i.mu.Unlock()
	if !isOfJob || err != nil {
		i.Heal()
	}
}

// healLater ends the lasting fault of a call at the next Heal, or after [Script.Lasts] if that is not zero.
func (i *Instance) healLater(c *Call, heal func()) {
	heal = sync.OnceFunc(heal)
	if c.script.Lasts > 0 {
		time.AfterFunc(c.script.Lasts, heal)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.heal = heal
	i.brokenIn = c
}

// InTransaction reports whether the instance may hold row locks.
func (i *Instance) InTransaction() bool {
	if i.Proxy != nil && i.hasBackground.Load() {
		return i.Proxy.InSQLTransaction()
	}
	return i.Proxy != nil && i.Proxy.InTransaction()
}

// isClosing reports whether a server still has to notice that a connection is gone.
func (i *Instance) isClosing() bool {
	if i.IsDead() && i.life.Err() == nil {
		return true // Kill has not finished
	}
	return i.Proxy != nil && i.Proxy.Ending() > 0
}

func (i *Instance) running() []*Call {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.calls)
}

// blockers asks the server which sessions a request waits for.
func (i *Instance) blockers(ctx context.Context, r *proxy.Request) ([]uint32, error) {
	h := i.harness
	switch {
	case r.Server < len(h.Data) && h.Data[r.Server].Blockers != nil:
		return h.Data[r.Server].Blockers(ctx, i.Env.Namespace, r.Session)
	case r.Server == 0 && h.Blocked != nil:
		return h.Blocked(ctx, r.Session)
	}
	return nil, errors.ErrUnsupported
}

// CallersHere returns the user's lines on the stack of this goroutine, if the run records them.
func (i *Instance) CallersHere() callsite.Callers {
	if i.callsites == nil {
		return nil
	}
	return i.callsites.Here()
}
