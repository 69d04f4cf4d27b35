//go:build unix

package postgres

import (
	"errors"
	"net"
	"syscall"
)

// closedByServer reports whether the server has ended an idle connection: the stream is at its end or broken, or it
// holds unrequested bytes. It neither waits nor consumes a byte. It cannot detect a server that vanished silently.
//
// A server sends an error or a warning before it closes, and TLS hides which message it is. So any byte counts. A
// harmless message is rare on an idle connection, and costs only a new connection.
//
// It uses RawConn.Control and not Read, because Read can block: after a slow write pgconn leaves a reader behind, which
// holds the connection's read lock until the server sends something.
func closedByServer(conn net.Conn) bool {
	if over, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = over.NetConn()
	}
	sys, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := sys.SyscallConn()
	if err != nil {
		return true
	}
	var first [1]byte
	var peekErr error
	err = raw.Control(func(fd uintptr) {
		_, _, peekErr = syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	quiet := errors.Is(peekErr, syscall.EAGAIN) || errors.Is(peekErr, syscall.EINTR)
	return err != nil || !quiet
}
