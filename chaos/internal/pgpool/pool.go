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

// Pool holds the idle backends. The zero value is ready for use.
type Pool struct {
	// Reused is set when a backend is first offered to a second client.
	Reused atomic.Bool

	mu     sync.Mutex
	closed bool
	idle   []*backend        // the oldest first
	owners map[process]*Conn // the last client of each live backend
}

// process identifies a backend as a CancelRequest does.
type process struct{ server, pid string }

// backend is a real connection to a server.
type backend struct {
	process
	socket     *net.TCPConn
	parameters string // of the start-up packet, sorted
	login      login
	secret     string // the real cancel key
}

// take returns an idle backend that still answers, or nil.
func (p *Pool) take(ctx context.Context, server, parameters string) *backend {
	for ctx.Err() == nil {
		b := p.remove(func(b *backend) bool { return b.server == server && b.parameters == parameters })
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

// makeRoom ends an idle backend in exchange for a new one. So the pool never needs more backends than its clients have
// had at one time.
func (p *Pool) makeRoom(server string) {
	if b := p.remove(func(b *backend) bool { return b.server == server }); b != nil {
		p.terminate(b)
	}
}

func (p *Pool) remove(fits func(*backend) bool) *backend {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.idle, fits)
	if i < 0 {
		return nil
	}
	b := p.idle[i]
	p.idle = slices.Delete(p.idle, i, i+1)
	return b
}

func (p *Pool) put(b *backend) {
	p.mu.Lock()
	keep := !p.closed && len(p.idle) < maxIdle
	if keep {
		p.idle = append(p.idle, b)
	}
	p.mu.Unlock()
	if !keep {
		p.discard(b)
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
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.closed = true
	p.mu.Unlock()
	var wg sync.WaitGroup
	for _, b := range idle {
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
