package pgpool

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

const (
	headerSize = 5 // type and length
	// maxUnsent limits how much of an incomplete request is kept from the backend.
	maxUnsent = 1 << 20
)

// Conn is one client's connection to a server. One goroutine writes and then calls CloseWrite. Another one reads until
// an error and then calls Close. At io.EOF the server has finished the client's requests and released its locks.
type Conn struct {
	pool     *Pool
	server   string
	dial     func(context.Context) (*net.TCPConn, error)
	alive    context.Context // ends a login
	cancel   context.CancelFunc
	loginIn  *io.PipeReader
	loginOut *io.PipeWriter

	// Only the reader uses these.
	startup  string
	offered  *backend     // waits for the client's password
	socket   *net.TCPConn // nil until a backend is attached
	received []byte       // an incomplete message of the server
	readable bytes.Buffer

	mu            sync.Mutex
	backend       *backend // nil before the login, and after it was given up
	secret        string   // the client's cancel key
	unsent        []byte   // an incomplete request
	owed          int      // ReadyForQuery messages
	inTransaction bool
	loggingIn     bool // with the real server
	writing       bool
	unclean       bool // the backend ends with this client
	ended         bool // the client sends nothing more
	closed        bool
	resetting     bool // what the server owes is for the pool
	drained       bool // the reader has got its error
}

// Connect returns a connection to the server at host:port. It calls dial if no idle backend fits the client's login.
func (p *Pool) Connect(server string, dial func(context.Context) (*net.TCPConn, error)) *Conn {
	c := &Conn{pool: p, server: server, dial: dial}
	c.alive, c.cancel = context.WithCancel(context.Background())
	c.loginIn, c.loginOut = io.Pipe()
	return c
}

// cutMessage returns the first message of b, or nil if it is incomplete.
func cutMessage(b []byte) (message, rest []byte) {
	if len(b) < headerSize {
		return nil, b
	}
	size := max(headerSize, 1+int64(binary.BigEndian.Uint32(b[1:])))
	if size > int64(len(b)) {
		return nil, b
	}
	return b[:size], b[size:]
}

// Write keeps an incomplete request back, because a backend that got half a message is of no further use.
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.loginOut.Write(b)
	if err == nil {
		return n, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended || c.backend == nil {
		return n, net.ErrClosed
	}
	c.unsent = append(c.unsent, b[n:]...)
	return len(b), c.send(c.readRequests())
}

// readRequests returns how many of the unsent bytes the backend gets now. The caller holds c.mu.
func (c *Conn) readRequests() (size int) {
	for message, rest := cutMessage(c.unsent); message != nil && !c.unclean && !c.ended; message, rest = cutMessage(rest) {
		end := len(c.unsent) - len(rest)
		switch kind, alone := message[0], end == size+len(message); {
		case kind == 'P', kind == 'B', kind == 'D', kind == 'E', kind == 'C':
		case kind == 'S', kind == 'Q' && alone:
			c.owed, size = c.owed+1, end
		case kind == 'p' && c.loggingIn:
			c.backend.login.exchange, size = append(c.backend.login.exchange, string(message[headerSize:])), end
		case kind == 'X' && alone:
			c.ended = true
		default: // after a Flush or a COPY, counting is not enough to know what the server owes
			c.unclean = true
		}
	}
	if c.unclean = c.unclean || len(c.unsent)-size > maxUnsent; c.unclean {
		return len(c.unsent)
	}
	return size
}

// send writes the first unsent bytes. The caller holds c.mu, which is released meanwhile.
func (c *Conn) send(size int) (err error) {
	if size > 0 {
		socket, b := c.backend.socket, c.unsent[:size]
		c.unsent, c.writing = c.unsent[size:], true
		c.mu.Unlock()
		_, err = socket.Write(b)
		c.mu.Lock()
		c.writing, c.unclean = false, c.unclean || err != nil
	}
	c.settle()
	return err
}

// CloseWrite tells the server that the client is gone.
func (c *Conn) CloseWrite() error {
	c.loginOut.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	size := 0
	for message, rest := cutMessage(c.unsent); message != nil && !c.ended && c.backend != nil; message, rest = cutMessage(rest) {
		if message[0] == 'E' { // a real server would have executed it
			c.unclean, size = true, len(c.unsent)
		}
	}
	c.ended = true
	return c.send(size)
}

// SetWriteDeadline takes every time for the past: it interrupts the current write and fails all further ones.
func (c *Conn) SetWriteDeadline(time.Time) error {
	c.cancel()
	c.loginOut.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	if !c.writing || c.backend == nil {
		return nil
	}
	c.unclean = true
	return c.backend.socket.SetWriteDeadline(time.Unix(1, 0))
}

// Close gives a clean backend back to the pool. If the reader is still at work, Close makes it end soon.
func (c *Conn) Close() error {
	c.cancel()
	c.loginOut.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended, c.closed = true, true
	if !c.drained || c.backend == nil {
		c.settle()
		return nil
	}
	if c.unclean {
		c.pool.discard(c.backend)
	} else {
		c.pool.put(c.backend)
	}
	c.backend = nil
	return nil
}

// settle takes the next step after the client's end. Errors are left to the reader. The caller holds c.mu.
func (c *Conn) settle() {
	if !c.ended || c.backend == nil {
		return
	}
	socket := c.backend.socket
	c.unclean = c.unclean || c.loggingIn || c.closed && c.owed > 0 && !c.resetting
	switch {
	case c.unclean && c.closed:
		socket.Close()
	case c.writing:
	case c.unclean:
		_ = socket.CloseWrite()
	case c.owed == 0 && !c.resetting:
		var reset []byte
		if c.inTransaction {
			reset, c.owed = wire.PostgresMessage('Q', "ROLLBACK\x00"), 1
		}
		c.resetting, c.owed = true, c.owed+1
		_, _ = socket.Write(append(reset, wire.PostgresMessage('Q', "DISCARD ALL\x00")...))
	}
	if c.closed {
		_ = socket.SetReadDeadline(time.Now().Add(closeTimeout))
	}
}

func (c *Conn) Read(b []byte) (n int, err error) {
	for c.readable.Len() == 0 && err == nil {
		if c.socket != nil {
			err = c.receive(b)
			continue
		}
		var reply []byte
		reply, err = c.logIn()
		c.readable.Write(reply)
	}
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drained, c.unclean = true, !c.isReset()
		return 0, err
	}
	return c.readable.Read(b)
}

// isReset reports whether the backend is ready for its next client. The caller holds c.mu.
func (c *Conn) isReset() bool {
	return c.resetting && c.owed == 0 && !c.unclean
}

// receive reads from the backend, and makes the messages for the client readable.
func (c *Conn) receive(buffer []byte) error {
	n, err := c.socket.Read(buffer)
	c.received = append(c.received, buffer[:n]...)
	c.mu.Lock()
	defer c.mu.Unlock()
	for message, rest := cutMessage(c.received); message != nil; message, rest = cutMessage(rest) {
		if c.received = rest; c.loggingIn {
			message = c.readLogin(message)
		}
		switch kind := message[0]; {
		case kind == 'Z':
			c.owed, c.inTransaction = c.owed-1, string(message[headerSize:]) != "I"
		case kind == 'G', kind == 'W', kind == 'E' && c.resetting: // a COPY waits for the client, or the reset failed
			c.unclean = true
		}
		if !c.resetting {
			c.readable.Write(message)
		}
	}
	if c.isReset() {
		return io.EOF
	}
	c.settle()
	return err
}
