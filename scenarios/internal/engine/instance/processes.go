package instance

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file is for code under test that runs in real processes.

// Process is a process of the team's program.
type Process interface {
	// Ready waits until it can take work.
	Ready(context.Context) error
	// Terminate sends SIGTERM, and Kill sends SIGKILL to all that it has started. Kill returns when the process is gone.
	Terminate()
	Kill()
	// IsIdle reports whether it runs, and has answered all requests.
	IsIdle() bool
	HasPort() bool
	// Origin is for a process without a port. It says whether that has the connection between two ports.
	Origin(from, to int) Origin
	// Output names the command, and has the end of what it has printed.
	Output() string
}

// Host has the processes of an instance. It can outlive that instance, see [Instance.Spare].
type Host struct {
	end      context.CancelFunc // of Env.Alive
	hasAsked atomic.Bool        // see [Instance.HasAsked]
	standsBy atomic.Bool        // see [Instance.StandBy]
	origins  sync.Map           // the [Origin] of each connection

	postponed    atomic.Pointer[postponed]       // see [Stop.AtNextStop]
	request      atomic.Pointer[context.Context] // of the latest request; nil: the client has no hook
	hidesTimeout atomic.Bool                     // see [ErrorOfRequest]
	timedOut     atomic.Pointer[Stop]            // the request that the driver may send again

	isPoolExhausted atomic.Pointer[func() bool] // see [WatchPool]

	mu           sync.Mutex
	instance     *Instance // the latest one of this host
	processes    []Process
	addresses    [][]byte
	spares       bool // see [Instance.Spare]
	isTerminated bool // the processes have got SIGTERM
	isEnded      bool
}

type hostKey struct{}

// HostOf returns the host of Env.Alive, or of the context of a call; nil: it is another context.
func HostOf(ctx context.Context) *Host {
	h, _ := ctx.Value(hostKey{}).(*Host)
	return h
}

// Add makes a process a part of the instance. If that has ended, so does the process.
func (h *Host) Add(p Process) {
	h.mu.Lock()
	h.processes = append(h.processes, p)
	isLate := h.isEnded
	h.mu.Unlock()
	if isLate {
		p.Kill()
	}
}

func (h *Host) current() *Instance {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.instance
}

func (h *Host) allProcesses() []Process {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.processes)
}

func (h *Host) portless() []Process { return slices.DeleteFunc(h.allProcesses(), Process.HasPort) }

// Crashed ends the instance of a process that has died without the kit's SIGKILL.
func (h *Host) Crashed() {
	i := h.current()
	if calls := i.running(); len(calls) > 0 {
		(&Stop{Call: calls[0]}).log(deliverylog.WorkerCrashed, "")
	}
	i.Kill()
}

// Exited ends the instance of a process that has shut down in order. Its last response may still be on the way.
func (h *Host) Exited() {
	i := h.current()
	for _, c := range i.running() {
		if c.script.Background == nil {
			select {
			case <-c.done:
			case <-time.After(timeout.Grace):
			}
		}
	}
	i.Kill()
}

// stop kills the processes, unless they are spared.
func (h *Host) stop(evenIfSpared bool) (hasStopped bool) {
	h.mu.Lock()
	canSpare := h.spares && !h.isTerminated && len(h.processes) > 0
	if evenIfSpared || !canSpare {
		h.isEnded = true
	}
	hasStopped = h.isEnded
	h.mu.Unlock()
	for _, p := range h.allProcesses() {
		if hasStopped {
			p.Kill()
		}
	}
	return hasStopped
}

// shutDown asks the program of a call to end.
func (c *Call) shutDown() {
	h := c.Instance.host
	isJob := c.script.Background != nil
	if !c.Instance.HasProcesses() && !isJob {
		c.end()
		return
	}
	h.mu.Lock()
	h.isTerminated = true
	h.mu.Unlock()
	if !c.Instance.HasProcesses() {
		c.Instance.OnShutDown()
	}
	for _, p := range h.allProcesses() {
		p.Terminate()
	}
	if c.Instance.HasProcesses() {
		timeout.Pause(c.Instance.life, signalDelay)
	}
}

// signalDelay lets a process notice SIGTERM before its request goes on. Nothing shows when it has.
const signalDelay = 20 * time.Millisecond

// HasProcesses reports whether the code has started any.
func (i *Instance) HasProcesses() bool { return len(i.host.allProcesses()) > 0 }

// HasPortless reports whether a process has no port, so that only its requests can show that it is ready.
func (i *Instance) HasPortless() bool { return len(i.host.portless()) > 0 }

// IsShuttingDown reports whether a process or a job worker was asked to end, and has not ended yet.
func (i *Instance) IsShuttingDown() bool {
	i.host.mu.Lock()
	defer i.host.mu.Unlock()
	return i.host.isTerminated && !i.IsDead()
}

// AwaitProcesses returns when all of them are ready.
func (i *Instance) AwaitProcesses(ctx context.Context) error {
	for _, p := range i.host.allProcesses() {
		if err := p.Ready(ctx); err != nil {
			return err
		}
	}
	return nil
}

// HasAsked reports whether the code has sent a request to a server.
func (i *Instance) HasAsked() bool { return i.host.hasAsked.Load() }

// StandBy says whether the instance belongs to no plan yet. Its requests are lost then, so that they change no other plan's data.
func (i *Instance) StandBy(standsBy bool) { i.host.standsBy.Store(standsBy) }

// Spare says whether the processes outlive a crash, which then only cuts them off from their servers. That is all a server can see
// of a crash, and it saves a start. Such a process remembers its messages, so only another plan may get it.
func (i *Instance) Spare(spares bool) {
	i.host.mu.Lock()
	defer i.host.mu.Unlock()
	i.host.spares = spares
}

var errNotSpared = errors.New("instance: a process has ended, or is still at work")

// Revive returns a new instance for the spared processes of a dead one. Their connections have ended. After an error, close the old one.
func (i *Instance) Revive(ctx context.Context, within time.Duration) (*Instance, error) {
	isBusy := func(p Process) bool { return !p.IsIdle() }
	for w := timeout.NewStopwatch(); slices.ContainsFunc(i.host.allProcesses(), isBusy); w.Tick(time.Time{}) {
		timeout.Pause(ctx, pollInterval)
		if w.Total > within || i.Env.Alive.Err() != nil || ctx.Err() != nil {
			return nil, errNotSpared
		}
	}
	next := newLife(i.harness, i.Env, i.host)
	next.Proxy = i.Proxy
	next.databases = i.databases
	if i.Proxy != nil {
		if err := timeout.Run(ctx, timeout.OfConnectionEnd, i.Proxy.Drain); err != nil {
			return nil, err
		}
		i.Proxy.SetGate(gate{next})
		i.Proxy.Refuse(false)
	}
	return next, nil
}

// HasProcesses is [Instance.HasProcesses] for any of its calls.
func (g *Group) HasProcesses() bool {
	return slices.ContainsFunc(g.allCalls(), func(c *Call) bool { return c.Instance.HasProcesses() })
}

// Output has what the processes of the group's calls have printed.
func (g *Group) Output() string {
	var hosts []*Host
	var texts []string
	for _, c := range g.allCalls() {
		if h := c.Instance.host; !slices.Contains(hosts, h) {
			hosts = append(hosts, h)
			for _, p := range h.allProcesses() {
				texts = append(texts, p.Output())
			}
		}
	}
	return strings.Join(texts, "\n")
}

// IgnoresServers reports whether the group has processes, and none of them has sent a request to its database.
func (g *Group) IgnoresServers() bool {
	calls := g.allCalls()
	return len(calls) > 0 && !slices.ContainsFunc(calls, func(c *Call) bool {
		return !c.Instance.HasProcesses() || c.Instance.Proxy == nil || c.Instance.host.hasAsked.Load()
	})
}
