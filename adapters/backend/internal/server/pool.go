package server

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strconv"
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

// member is one server of a Pool.
type member struct {
	shared     *Shared
	tests      []Test // guarded by Pool.mu
	reservedBy Test   // while it is in tests, no later test gets this server; guarded by Pool.mu
	isRetired  bool   // guarded by Pool.mu

	mu         sync.Mutex
	namespaces map[string]bool
	down       chan struct{} // closed when the server is repaired; nil while it is up
}

// markDownLocked makes new namespaces wait until markUpLocked.
func (m *member) markDownLocked() {
	if m.down == nil {
		m.down = make(chan struct{})
	}
}

func (m *member) markUpLocked() {
	if m.down != nil {
		close(m.down)
		m.down = nil
	}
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
	m, isFirstCall := p.choose(t)
	if isFirstCall { // the cleanups of the test's earlier calls still need the server
		t.Cleanup(func() {
			if p.leave(m, t) {
				_ = m.shared.Close() // if Close fails, the server still ends with the process
			}
		})
	}
	return &Taken{Server: m.shared.Need(t), member: m, pool: p}
}

// leave removes a retired server from the pool when its last test ends.
func (p *Pool) leave(m *member, t Test) (isRemoved bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.tests = slices.DeleteFunc(m.tests, func(other Test) bool { return other == t })
	if len(m.tests) > 0 {
		return false
	}
	m.forgetAll() // a run leaves its namespace to a call that does not return
	if m.isRetired {
		p.members = slices.DeleteFunc(p.members, func(other *member) bool { return other == m })
	}
	return m.isRetired
}

// choose returns the test's own server, if it has one. Otherwise it prefers an idle server, then a new one, and then the
// one with the fewest tests.
func (p *Pool) choose(t Test) (_ *member, isFirstCall bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var idlest *member
	active := 0
	for _, m := range p.members {
		if slices.Contains(m.tests, t) {
			return m, false
		}
		if m.isRetired {
			continue
		}
		active++
		if slices.Contains(m.tests, m.reservedBy) {
			continue
		}
		if idlest == nil || len(m.tests) < len(idlest.tests) {
			idlest = m
		}
	}
	if idlest == nil || (len(idlest.tests) > 0 && p.canGrow(active)) {
		idlest = &member{shared: Share(p.open), namespaces: map[string]bool{}}
		p.members = append(p.members, idlest)
	}
	idlest.tests = append(idlest.tests, t)
	return idlest, true
}

// canGrow reports whether the pool may start another server. active counts the servers that are not retired.
func (p *Pool) canGrow(active int) bool {
	first, err := p.members[0].shared.Get()
	if err != nil {
		return false
	}
	defer p.members[0].shared.release()
	isPrivate := first.Kill != nil
	return isPrivate && active < poolLimit()
}

const (
	// minPoolLimit is the number of servers that a pool may start even on a machine with fewer cores.
	minPoolLimit = 4
	// maxLimitByFlag keeps a large -parallel, chosen for light tests, from starting more servers than a small machine can hold.
	maxLimitByFlag = 16
)

// poolLimit allows a server for each test that go test runs at once, because a shared server gets no faults.
func poolLimit() int {
	limit := max(minPoolLimit, runtime.GOMAXPROCS(0))
	parallel := flag.Lookup("test.parallel")
	if parallel == nil {
		return limit
	}
	testsAtOnce, _ := strconv.Atoi(parallel.Value.String()) // the flag is an int
	return max(limit, min(testsAtOnce, maxLimitByFlag))
}

// Taken is a server of a [Pool].
type Taken struct {
	*Server
	member *member
	pool   *Pool
}

// Retire keeps a private server that a test has changed away from later tests. It is closed when its last test ends.
func (t *Taken) Retire() {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	t.member.isRetired = true
}

// NamespaceFunc creates or drops a namespace.
type NamespaceFunc = func(ctx context.Context, namespace string) error

// Prepare wraps the function that creates a namespace. It waits while another namespace has the server down.
func (t *Taken) Prepare(create NamespaceFunc) NamespaceFunc {
	return func(ctx context.Context, namespace string) (err error) {
		defer func() {
			if err != nil { // no Drop may follow, and later tests would never have the server to themselves
				t.member.forget(namespace)
			}
		}()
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
		defer t.member.forget(namespace)
		return errors.Join(t.restart(ctx), drop(ctx, namespace))
	}
}

func (m *member) forget(namespace string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.namespaces, namespace)
}

func (m *member) forgetAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.namespaces)
}

// Faults returns Kill and Restart, if the server is private. Kill returns [errors.ErrUnsupported] while the server has several
// namespaces. After a crash it calls killed, which closes connections.
func (t *Taken) Faults(killed func()) adapters.Server {
	if t.Kill == nil {
		return adapters.Server{}
	}
	kill := func(ctx context.Context) error {
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		if len(t.member.namespaces) > 1 {
			return fmt.Errorf("backend: %s: kill: another test uses the server: %w", t.Name, errors.ErrUnsupported)
		}
		t.member.markDownLocked()
		defer killed()
		return t.Kill(ctx)
	}
	return adapters.Server{Kill: kill, Restart: t.restart}
}

// restart does nothing if the server is up.
func (t *Taken) restart(ctx context.Context) error {
	t.member.mu.Lock()
	defer t.member.mu.Unlock()
	if t.member.down == nil {
		return nil
	}
	err := t.Restart(ctx)
	if err != nil {
		// An earlier kill or restart may have been interrupted, so kill the server and try once more.
		if killErr := t.Kill(ctx); killErr == nil {
			err = t.Restart(ctx)
		}
	}
	if err == nil {
		t.member.markUpLocked()
	}
	return err
}
