package pgpool

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

// maxUnsent limits how much of an incomplete request is kept from the backend.
const maxUnsent = 1 << 20

// Conn is one client's connection to a server. One goroutine writes and then calls CloseWrite. Another one reads until
// an error and then calls Close. At io.EOF the server has finished the client's requests and released its locks.
type Conn struct {
	pool     *Pool
	server   string
	dial     func(context.Context) (*net.TCPConn, error)
	alive    context.Context // its end interrupts a login
	cancel   context.CancelFunc
	loginIn  *io.PipeReader
	loginOut *io.PipeWriter

	// Only the reader uses these.
	startup  string       // the client's first packet
	offered  *backend     // waits for the client's password
	socket   *net.TCPConn // nil until a backend is attached
	received []byte       // an incomplete message of the server
	readable bytes.Buffer

	mu            sync.Mutex
	backend       *backend // nil before the login, and after Close has returned or discarded it
	secret        string   // the client's cancel key
	unsent        []byte   // an incomplete request
	owed          int      // how many ReadyForQuery messages the server still has to send
	inTransaction bool
	loggingIn     bool // with the real server
	writing       bool // send has released mu for a write
	unclean       bool // the backend cannot be reused, so it ends with this client
	ended         bool // the client sends nothing more
	closed        bool
	resetting     bool // the reset was sent, so the client does not get the server's further messages
	drained       bool // the reader has got its error
}

// Connect returns a connection to the server at host:port. It calls dial if no idle backend fits the client's login.
func (p *Pool) Connect(server string, dial func(context.Context) (*net.TCPConn, error)) *Conn {
	c := &Conn{pool: p, server: server, dial: dial}
	c.alive, c.cancel = context.WithCancel(context.Background())
	c.loginIn, c.loginOut = io.Pipe()
	return c
}

// Write keeps an incomplete request back, because a backend that got half a message is of no further use.
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.loginOut.Write(b)
	if err == nil {
		return n, nil
	}
	// The pipe is closed, so the login reads nothing more. The remaining bytes are for the backend.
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
	for end := 0; !c.unclean && !c.ended; {
		message, _ := cutMessage(c.unsent[end:])
		if message == nil {
			break
		}
		startsRequest := end == size
		end += len(message)
		switch kind := message[0]; {
		case kind == msgParse, kind == msgBind, kind == msgDescribe, kind == msgExecute, kind == msgClose:
			// The request goes on until its Sync.
		case kind == msgSync, kind == msgQuery && startsRequest:
			c.owed++
			size = end
		case kind == msgPassword && c.loggingIn:
			c.backend.login.exchange = append(c.backend.login.exchange, string(message[headerSize:]))
			size = end
		case kind == msgTerminate && startsRequest:
			c.ended = true
		default: // after a Flush or a COPY, counting is not enough to know what the server owes
			c.unclean = true
		}
	}
	if len(c.unsent)-size > maxUnsent {
		c.unclean = true
	}
	if c.unclean { // the backend gets no further client, so half a request does no harm
		return len(c.unsent)
	}
	return size
}

// send writes the first unsent bytes. The caller holds c.mu, which is released meanwhile.
func (c *Conn) send(size int) (err error) {
	if size > 0 {
		socket := c.backend.socket
		b := c.unsent[:size]
		c.unsent = c.unsent[size:]
		c.writing = true
		c.mu.Unlock()
		_, err = socket.Write(b)
		c.mu.Lock()
		c.writing = false
		if err != nil {
			c.unclean = true
		}
	}
	c.windDown()
	return err
}

// CloseWrite tells the server that the client is gone.
func (c *Conn) CloseWrite() error {
	c.loginOut.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	size := 0
	// Without the pool the server would have got the incomplete request, and would have run its Execute.
	if !c.ended && c.backend != nil && containsExecute(c.unsent) {
		c.unclean = true
		size = len(c.unsent)
	}
	c.ended = true
	return c.send(size)
}

func containsExecute(messages []byte) bool {
	for message, rest := cutMessage(messages); message != nil; message, rest = cutMessage(rest) {
		if message[0] == msgExecute {
			return true
		}
	}
	return false
}

// SetWriteDeadline treats every deadline as expired: it interrupts the current write and fails all further ones.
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
	c.ended = true
	c.closed = true
	if !c.drained || c.backend == nil {
		c.windDown()
		return nil
	}
	if c.unclean {
		c.pool.discard(c.backend)
	} else {
		idle.put(c.backend)
	}
	c.backend = nil
	return nil
}

// windDown takes the next step once the client has ended: it resets a clean backend, and disconnects an unclean one.
// Errors are left to the reader. The caller holds c.mu.
func (c *Conn) windDown() {
	if !c.ended || c.backend == nil {
		return
	}
	socket := c.backend.socket
	closedMidRequest := c.closed && c.owed > 0 && !c.resetting
	if c.loggingIn || closedMidRequest {
		c.unclean = true
	}
	switch {
	case c.unclean && c.closed:
		socket.Close()
	case c.writing: // send calls windDown again after its write
	case c.unclean:
		_ = socket.CloseWrite()
	case c.owed == 0 && !c.resetting:
		c.sendReset()
	}
	if c.closed {
		_ = socket.SetReadDeadline(time.Now().Add(closeTimeout))
	}
}

// sendReset makes the backend drop the client's transaction and session state. The caller holds c.mu.
func (c *Conn) sendReset() {
	var queries []byte
	if c.inTransaction {
		queries = wire.PostgresMessage(msgQuery, "ROLLBACK\x00")
		c.owed++
	}
	queries = append(queries, wire.PostgresMessage(msgQuery, "DISCARD ALL\x00")...)
	c.owed++
	c.resetting = true
	_, _ = c.backend.socket.Write(queries)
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
		c.drained = true
		c.unclean = !c.isReset()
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
		c.received = rest
		if c.loggingIn {
			message = c.readLogin(message)
		}
		switch message[0] {
		case msgReadyForQuery:
			c.owed--
			c.inTransaction = string(message[headerSize:]) != noTransaction
		case msgCopyInResponse, msgCopyBothResponse: // a COPY waits for the client
			c.unclean = true
		case msgErrorResponse:
			if c.resetting { // the reset failed
				c.unclean = true
			}
		}
		if !c.resetting {
			c.readable.Write(message)
		}
	}
	if c.isReset() {
		return io.EOF
	}
	c.windDown()
	return err
}
