package server

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/adapters"
)

// Pool gives tests that run at the same time different private servers, so that each test can crash its own. A later test reuses
// a server. If more tests run than the pool has servers, or if the server is an existing one, they share it.
type Pool struct {
	open func(context.Context, Options) (*Server, error)

	mu      sync.Mutex
	members []*member
}

type member struct {
	shared *Shared
	tests  []Test // guarded by Pool.mu
	alone  Test   // shares the server with no later test; guarded by Pool.mu

	mu         sync.Mutex
	namespaces map[string]bool
	down       chan struct{} // closed by the restart; nil while the server is up
}

// Test is the part of testing.TB that Take uses.
type Test interface {
	TB
	Cleanup(func())
}

// NewPool returns a Pool that starts its servers with open and the environment's Options. They end with the process.
func NewPool(open func(context.Context, Options) (*Server, error)) *Pool { return &Pool{open: open} }

// Take returns a server until the test ends, and the same one for each call of that test. It skips and fails as [Shared.Need] does.
func (p *Pool) Take(t Test) *Taken {
	t.Helper()
	m := p.choose(t)
	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		m.tests = slices.DeleteFunc(m.tests, func(other Test) bool { return other == t })
	})
	return &Taken{m.shared.Need(t), m, p}
}

func (p *Pool) choose(t Test) *member {
	p.mu.Lock()
	defer p.mu.Unlock()
	var idlest *member
	for _, m := range p.members {
		if slices.Contains(m.tests, t) {
			return m
		}
		if slices.Contains(m.tests, m.alone) {
			continue
		}
		if idlest == nil || len(m.tests) < len(idlest.tests) {
			idlest = m
		}
	}
	if idlest == nil || len(idlest.tests) > 0 && p.canGrow() {
		idlest = &member{shared: Share(p.open), namespaces: map[string]bool{}}
		p.members = append(p.members, idlest)
	}
	idlest.tests = append(idlest.tests, t)
	return idlest
}

// canGrow allows at least as many servers as go test runs parallel tests by default.
func (p *Pool) canGrow() bool {
	first, err := p.members[0].shared.Get()
	if err != nil {
		return false
	}
	defer p.members[0].shared.release()
	return first.Kill != nil && len(p.members) < max(4, runtime.GOMAXPROCS(0))
}

// Taken is a server of a [Pool].
type Taken struct {
	*Server
	member *member
	pool   *Pool
}

// NamespaceFunc creates or drops a namespace.
type NamespaceFunc = func(ctx context.Context, namespace string) error

// Prepare wraps the function that creates a namespace. It waits while another namespace has the server down.
func (t *Taken) Prepare(create NamespaceFunc) NamespaceFunc {
	return func(ctx context.Context, namespace string) error {
		t.member.mu.Lock()
		t.member.namespaces[namespace] = true
		down := t.member.down
		t.member.mu.Unlock()
		if down != nil {
			select {
			case <-down:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return create(ctx, namespace)
	}
}

// Drop wraps the function that drops a namespace. It restarts a server that was left down, because the next test needs it.
func (t *Taken) Drop(drop NamespaceFunc) NamespaceFunc {
	return func(ctx context.Context, namespace string) error {
		err := errors.Join(t.restart(ctx), drop(ctx, namespace))
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		delete(t.member.namespaces, namespace)
		return err
	}
}

// Faults returns Kill and Restart, if the server is private. Kill returns [errors.ErrUnsupported] while the server has several
// namespaces. After a crash it calls killed, which closes connections.
func (t *Taken) Faults(killed func()) adapters.Server {
	if t.Kill == nil {
		return adapters.Server{}
	}
	return adapters.Server{Restart: t.restart, Kill: func(ctx context.Context) error {
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		if len(t.member.namespaces) > 1 {
			return fmt.Errorf("backend: %s: kill: another test uses the server: %w", t.Name, errors.ErrUnsupported)
		}
		if t.member.down == nil {
			t.member.down = make(chan struct{})
		}
		defer killed()
		return t.Kill(ctx)
	}}
}

func (t *Taken) restart(ctx context.Context) error {
	t.member.mu.Lock()
	defer t.member.mu.Unlock()
	if t.member.down == nil {
		return nil
	}
	err := t.Restart(ctx)
	if err != nil && t.Kill(ctx) == nil { // an earlier kill or restart was interrupted
		err = t.Restart(ctx)
	}
	if err == nil {
		close(t.member.down)
		t.member.down = nil
	}
	return err
}
