package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// Tunnel leads from a loopback port to an existing server that is reached over TLS. The fault proxies dial that port,
// so they can read each request, and nothing leaves the machine unencrypted.
type Tunnel struct {
	// Handshake talks to a new client and to the server until their bytes can be copied unchanged.
	Handshake func(ctx context.Context, client, server net.Conn) (*tls.Conn, error)
	// Refusal turns an error into the message that a client gets before its connection ends.
	Refusal func(error) []byte
	// DSN returns the connection string that leads through the tunnel at this address. nil: the server keeps its own.
	DSN func(addr string) string
}

// UseTunnel makes [Opener.Open] put a tunnel in front of the server.
func UseTunnel(s *Server, t Tunnel) { s.tunnel = &t }

// openTunnel replaces the server's address, if the server needs a tunnel.
func (s *Server) openTunnel() error {
	if s.tunnel == nil {
		return nil
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("backend: %s: open the TLS tunnel: %w", s.Name, err)
	}
	upstream := s.Addr
	alive, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Add(1)
	go untilClosed(func() {
		defer running.Done()
		for client := range shortage.Clients(listener) {
			running.Go(func() { s.tunnel.serve(alive, client, upstream) })
		}
	})
	s.closeTunnel = func() {
		cancel()
		_ = listener.Close()
		running.Wait()
	}
	s.Addr = listener.Addr().String()
	s.Description += "; over TLS"
	if s.tunnel.DSN != nil {
		s.dsn = s.tunnel.DSN(s.Addr)
	}
	return nil
}

func (t *Tunnel) serve(ctx context.Context, client net.Conn, upstream string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = client.Close() })
	server, err := t.connect(ctx, client, upstream)
	if err != nil {
		_, _ = client.Write(t.Refusal(fmt.Errorf("effectonce: TLS tunnel to %s: %w", upstream, err)))
		return
	}
	splice(client, server)
}

// connect returns a connection that ends with the context.
func (t *Tunnel) connect(ctx context.Context, client net.Conn, upstream string) (*tls.Conn, error) {
	dialer := net.Dialer{Timeout: ConnectTimeout}
	socket, err := dialer.DialContext(ctx, "tcp", upstream)
	if err != nil {
		shortage.Note(err)
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	return t.Handshake(ctx, client, socket)
}

// splice copies in both directions, and closes each direction separately. So a proxy whose client is gone still sees
// when the server has finished that client's work.
func splice(client net.Conn, server *tls.Conn) {
	var requests sync.WaitGroup
	requests.Go(func() {
		_, _ = io.Copy(server, client)
		closeWrite(server)
		closeWrite(server.NetConn())
	})
	_, _ = io.Copy(client, server)
	closeWrite(client)
	_ = server.NetConn().Close()
	requests.Wait()
}

func closeWrite(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // fails only if the connection has ended
	}
}
