// Package pgpool keeps Postgres backends alive between their clients. A [Conn] behaves like a new connection to the
// server, but usually costs no fork. proxy.SessionPool documents the guarantees and the differences.
package pgpool

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

const (
	// maxIdle leaves most of a default server's 100 connections to others.
	maxIdle = 32
	// closeTimeout limits the wait for a server that does not answer.
	closeTimeout = time.Second
)

// The pools share one limit of idle backends, because a test has a pool for each of its databases on one server.
var idle idleList

type idleList struct {
	mu       sync.Mutex
	backends []*backend // the oldest first
}

// Pool reuses the backends of its own clients. The zero value is ready for use.
type Pool struct {
	// Reused is set when a backend is first offered to a second client.
	Reused atomic.Bool

	closed atomic.Bool
	mu     sync.Mutex
	owners map[process]*Conn // the last client of each live backend
}

// process identifies a backend as a CancelRequest does.
type process struct{ server, pid string }

// backend is a real connection to a server.
type backend struct {
	process
	pool       *Pool
	socket     *net.TCPConn
	parameters string // of the start-up packet, sorted
	login      login
	secret     string // the real cancel key
}

// take returns an idle backend that still answers, or nil.
func (p *Pool) take(ctx context.Context, server, parameters string) *backend {
	for ctx.Err() == nil {
		b := idle.remove(p, func(b *backend) bool { return b.server == server && b.parameters == parameters })
		if b == nil {
			break
		}
		if b.ping(ctx) {
			p.Reused.Store(true)
			return b
		}
		p.discard(b)
	}
	return nil
}

// makeRoom ends an idle backend in exchange for a new one. So the pool never needs more backends than its clients have had at one time.
func (p *Pool) makeRoom(server string) {
	if b := idle.remove(p, func(b *backend) bool { return b.server == server }); b != nil {
		p.terminate(b)
	}
}

func (l *idleList) remove(p *Pool, fits func(*backend) bool) *backend {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.backends, func(b *backend) bool { return b.pool == p && fits(b) })
	if i < 0 {
		return nil
	}
	b := l.backends[i]
	l.backends = slices.Delete(l.backends, i, i+1)
	return b
}

// put ends the oldest idle backend at the limit, so that a pool without clients does not keep the room of the others.
func (l *idleList) put(b *backend) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b.pool.closed.Load() {
		b.pool.discard(b)
		return
	}
	l.backends = append(l.backends, b)
	if len(l.backends) > maxIdle {
		l.backends[0].pool.discard(l.backends[0])
		l.backends = l.backends[1:]
	}
}

func (p *Pool) discard(b *backend) {
	p.mu.Lock()
	delete(p.owners, b.process)
	p.mu.Unlock()
	b.socket.Close()
}

// terminate ends an idle backend, and waits until it has exited.
func (p *Pool) terminate(b *backend) {
	_ = b.socket.SetDeadline(time.Now().Add(closeTimeout))
	if _, err := b.socket.Write(wire.PostgresMessage(msgTerminate, "")); err == nil {
		_, _ = io.Copy(io.Discard, b.socket)
	}
	p.discard(b)
}

// Close ends the idle backends. The others end with their clients.
func (p *Pool) Close() {
	p.closed.Store(true)
	var wg sync.WaitGroup
	all := func(*backend) bool { return true }
	for b := idle.remove(p, all); b != nil; b = idle.remove(p, all) {
		wg.Go(func() { p.terminate(b) })
	}
	wg.Wait()
}

func (p *Pool) setOwner(id process, c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.owners == nil {
		p.owners = map[process]*Conn{}
	}
	p.owners[id] = c
}

func (p *Pool) owner(id process) *Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.owners[id]
}

// ping makes an empty round trip. It also fails if the backend has said anything while it was idle.
func (b *backend) ping(ctx context.Context) bool {
	stop := context.AfterFunc(ctx, func() { b.socket.Close() })
	want := wire.PostgresMessage(msgReadyForQuery, noTransaction)
	got := make([]byte, len(want))
	_ = b.socket.SetDeadline(time.Time{})
	if _, err := b.socket.Write(wire.PostgresMessage(msgSync, "")); err == nil {
		_, _ = io.ReadFull(b.socket, got)
	}
	return stop() && bytes.Equal(got, want)
}
