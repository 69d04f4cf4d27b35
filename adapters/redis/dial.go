package redis

import (
	"context"
	"crypto/tls"
	"net"
	"syscall"
	"time"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// deferred turns a failed dial into a connection whose first read or write fails. This keeps the driver from counting
// failed dials. After some of them it would refuse calls without trying, and probe the server once a second until the
// pool is closed. So a worker would notice up to a second late that its server is back, and the pool of a crashed
// worker would probe forever.
func deferred(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return unreached{&dialError{err}}, nil
		}
		return withSocket(conn), nil
	}
}

// withSocket exposes the socket of a TLS connection. The driver's pool looks at the socket to find a connection that
// the server has closed. Otherwise each such connection would fail one call, because the store never retries.
func withSocket(conn net.Conn) net.Conn {
	encrypted, ok := conn.(*tls.Conn)
	if !ok {
		return conn
	}
	socket, ok := encrypted.NetConn().(syscall.Conn)
	if !ok {
		return conn
	}
	return tlsConn{encrypted, socket}
}

type tlsConn struct {
	*tls.Conn
	socket syscall.Conn
}

func (c tlsConn) SyscallConn() (syscall.RawConn, error) { return c.socket.SyscallConn() }

// dialError proves that nothing was sent to the server.
type dialError struct{ err error }

func (e *dialError) Error() string { return e.err.Error() }
func (e *dialError) Unwrap() error { return e.err }

// unreached is the connection that deferred returns after a failed dial.
type unreached struct{ err *dialError }

func (c unreached) Read([]byte) (int, error)         { return 0, c.err }
func (c unreached) Write([]byte) (int, error)        { return 0, c.err }
func (c unreached) Close() error                     { return nil }
func (c unreached) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (c unreached) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c unreached) SetDeadline(time.Time) error      { return nil }
func (c unreached) SetReadDeadline(time.Time) error  { return nil }
func (c unreached) SetWriteDeadline(time.Time) error { return nil }
