// Package serverpool keeps a private server that a test has changed away from later tests.
package serverpool

import (
	"io"
	"maps"
	"slices"
	"sync"
)

// Test is the part of testing.TB that a Pool uses.
type Test interface {
	comparable
	Cleanup(func())
	Helper()
}

// Pool hands out the servers of a backend's pool until one of them is changed. Later tests get those of a new pool.
type Pool[T Test, S io.Closer] struct {
	newPool func() backendPool[T, S]

	mu      sync.Mutex
	current *generation[T, S]
	tests   map[T]*generation[T, S]
}

type backendPool[T Test, S io.Closer] interface{ Take(T) S }

// generation is one pool of the backend, with the servers that tests have taken from it.
type generation[T Test, S io.Closer] struct {
	backendPool[T, S]
	servers []S
}

// New returns a Pool. newPool is the function Pool of a backend.
func New[P backendPool[T, S], T Test, S io.Closer](newPool func() P) *Pool[T, S] {
	return &Pool[T, S]{
		newPool: func() backendPool[T, S] { return newPool() },
		tests:   map[T]*generation[T, S]{},
	}
}

// Take returns the same server for each call of a test. After retire, tests that begin later get another one.
func (p *Pool[T, S]) Take(t T) (server S, retire func()) {
	t.Helper()
	g := p.join(t)
	server = g.Take(t)
	p.mu.Lock()
	defer p.mu.Unlock()
	g.servers = append(g.servers, server)
	return server, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.current == g {
			p.current = nil
		}
	}
}

// join returns the generation of a test. The test's first call binds it to the current one.
func (p *Pool[T, S]) join(t T) *generation[T, S] {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.tests[t]; g != nil {
		return g
	}
	if p.current == nil {
		p.current = &generation[T, S]{backendPool: p.newPool()}
	}
	p.tests[t] = p.current
	t.Cleanup(func() {
		for _, s := range p.leave(t) {
			_ = s.Close() // if Close fails, the server still ends with the process
		}
	})
	return p.tests[t]
}

// leave returns the servers that no test will use again.
func (p *Pool[T, S]) leave(t T) []S {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.tests[t]
	delete(p.tests, t)
	if g == p.current || slices.Contains(slices.Collect(maps.Values(p.tests)), g) {
		return nil
	}
	return g.servers
}
