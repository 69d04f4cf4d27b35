package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/effectonce/effectonce/chaos/shortage"
)

const dialTimeout = 5 * time.Second

// port is where a worker reaches one server.
type port struct {
	listener net.Listener
	upstream string // the server; the proxy's mu guards it
	// endedBackends are the Postgres processes that served connections which have ended. The proxy's mu guards it.
	endedBackends map[uint32]bool
}

func (at *port) addr() string { return at.listener.Addr().String() }

// AddServer opens a port for one more server of the same worker, and returns the host:port that the worker dials. Requests to
// all servers count together, in order of arrival. Every other method works on all servers, except [Proxy.Redirect].
func (p *Proxy) AddServer(upstream string) (addr string, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("proxy %s: %w", p.name, err)
	}
	at := &port{listener: listener, upstream: upstream, endedBackends: map[uint32]bool{}}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cut {
		return "", fmt.Errorf("proxy %s: add a server: %w", p.name, errors.Join(net.ErrClosed, listener.Close()))
	}
	p.ports = append(p.ports, at)
	p.running.Add(1)
	go p.accept(at)
	return at.addr(), nil
}

func (p *Proxy) accept(at *port) {
	defer p.running.Done()
	for client := range shortage.Clients(at.listener) {
		p.running.Go(func() { p.connect(at, client.(*net.TCPConn)) })
	}
}

// connect dials the server for a new client. If the server is unreachable, the client's connection ends.
func (p *Proxy) connect(at *port, client *net.TCPConn) {
	addr, generation := p.dialTarget(at)
	if addr == "" {
		_ = client.SetLinger(0) // makes Close send a reset; without it the client sees a normal end, which is fine, too
		client.Close()
		return
	}
	server := p.pooled(addr)
	var first []byte
	if server == nil {
		var useless bool
		if first, useless = p.isUselessCancel(at, client); useless {
			client.Close()
			return
		}
		var err error
		if server, err = p.dial(p.alive, addr); err != nil {
			client.Close()
			return
		}
	}
	c := &connection{
		proxy: p, port: at, client: client, server: server, upstream: addr, parts: 3,
		networkBroken: make(chan struct{}), dropped: make(chan struct{}), done: make(chan struct{}),
	}
	p.mu.Lock()
	if p.cut || p.generation != generation { // all connections were ended during the dial
		p.mu.Unlock()
		client.Close()
		server.Close()
		return
	}
	p.unreachable = nil
	p.accepted++
	c.number = p.accepted
	p.connections[c] = struct{}{}
	if p.network != nil && !p.network.awaitsRequest {
		c.breakNetwork()
	}
	p.mu.Unlock()
	c.start(first)
}

func (p *Proxy) dial(ctx context.Context, upstream string) (*net.TCPConn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	server, err := dialer.DialContext(ctx, "tcp", upstream)
	if err != nil {
		shortage.Note(err)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.unreachable = fmt.Errorf("proxy %s: the server cannot be reached: %w", p.name, err)
		return nil, err
	}
	return server.(*net.TCPConn), nil
}

// dialTarget returns the server for a new connection and the current generation. The server is empty while the network
// is Down, and while the proxy refuses connections.
func (p *Proxy) dialTarget(at *port) (upstream string, generation int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.network; n != nil && n.fault.Kind == Down {
		n.state.Dials++
		return "", p.generation
	}
	if p.refusing || p.cut {
		return "", p.generation
	}
	return at.upstream, p.generation
}
