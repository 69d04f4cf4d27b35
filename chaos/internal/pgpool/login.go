package pgpool

import (
	"crypto/rand"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

const (
	cancelCode = "\x04\xd2\x16\x2e"
	pidSize    = 4
	maxPacket  = 10000 // the server's limit for a start-up packet
)

// logIn talks to the client until it is clear which backend serves it. Only Read calls it, so the client's bytes come
// through a pipe. It returns the next message for the client, if there is one.
func (c *Conn) logIn() (reply []byte, err error) {
	if b := c.offered; b != nil {
		c.offered = nil
		message, err := readPacket(c.loginIn, 1)
		if err == nil && message[0] == 'p' && b.login.accepts(strings.TrimSuffix(message[headerSize:], "\x00")) {
			return c.reuse(b), nil
		}
		if c.pool.put(b); err != nil {
			return nil, err
		}
		return nil, c.dialAndSend(c.startup) // the server judges the password itself
	}
	if c.startup, err = readPacket(c.loginIn, 0); err != nil {
		return nil, err
	}
	if key, is := strings.CutPrefix(c.startup[4:], cancelCode); is && len(key) >= pidSize {
		return nil, c.forwardCancel(key[:pidSize], key[pidSize:])
	}
	parameters, _ := readParameters(c.startup)
	switch b := c.pool.take(c.alive, c.server, parameters); {
	case b == nil:
		c.pool.makeRoom(c.server)
		return nil, c.dialAndSend(c.startup)
	case b.login.needsPassword():
		c.offered = b
		return wire.PostgresMessage('R', authCleartext), nil
	default:
		return c.reuse(b), nil
	}
}

// readPacket reads a packet whose length follows a type of this size.
func readPacket(r io.Reader, typeSize int) (string, error) {
	header := make([]byte, typeSize+4)
	if _, err := io.ReadFull(r, header); err != nil {
		return "", err
	}
	size := binary.BigEndian.Uint32(header[typeSize:])
	if size < 4 || size > maxPacket {
		return "", io.ErrUnexpectedEOF
	}
	body := make([]byte, size-4)
	_, err := io.ReadFull(r, body)
	return string(header) + string(body), err
}

// readParameters sorts the parameters of a start-up packet, because drivers send them in the order of a map.
func readParameters(startup string) (sorted, user string) {
	at := min(len(startup), 8)
	pairs := slices.Collect(slices.Chunk(strings.Split(startup[at:], "\x00"), 2))
	slices.SortStableFunc(pairs, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	for _, pair := range pairs {
		if pair[0] == "user" {
			user = pair[len(pair)-1]
		}
	}
	return startup[:at] + strings.Join(slices.Concat(pairs...), "\x00"), user
}

// dialAndSend opens a real connection with this first packet.
func (c *Conn) dialAndSend(packet string) error {
	socket, err := c.dial(c.alive)
	if err != nil {
		return err
	}
	b := &backend{process: process{server: c.server}, socket: socket}
	b.parameters, b.login.user = readParameters(packet)
	_, err = io.WriteString(socket, packet)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loggingIn, c.owed = true, 1
	c.attach(b)
	return err
}

// reuse returns the end of a login.
func (c *Conn) reuse(b *backend) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attach(b)
	return slices.Concat(wire.PostgresMessage('R', authOK), b.login.status, c.newCancelKey(), wire.PostgresMessage('Z', "I"))
}

// attach sends the client's further bytes to a backend. The caller holds c.mu.
func (c *Conn) attach(b *backend) {
	c.backend, c.socket = b, b.socket
	c.loginIn.Close()
	c.settle()
}

// readLogin records a message of a real login, and returns it for the client. The caller holds c.mu.
func (c *Conn) readLogin(message []byte) []byte {
	b := c.backend
	switch kind, body := message[0], string(message[headerSize:]); {
	case kind == 'R' && body != authOK:
		b.login.exchange = append(b.login.exchange, body)
	case kind == 'S':
		b.login.status = append(b.login.status, message...)
	case kind == 'K' && len(body) > pidSize:
		b.pid, b.secret = body[:pidSize], body[pidSize:]
		return c.newCancelKey()
	case kind == 'Z':
		c.loggingIn, c.unclean = false, c.unclean || b.pid == "" || !b.login.verifiable()
	case kind != 'R' && kind != 'N':
		c.unclean = true
	}
	return message
}

// newCancelKey gives the client a key that ends with its connection. The caller holds c.mu.
func (c *Conn) newCancelKey() []byte {
	secret := make([]byte, len(c.backend.secret))
	rand.Read(secret)
	c.secret = string(secret)
	c.pool.setOwner(c.backend.process, c)
	return wire.PostgresMessage('K', c.backend.pid+c.secret)
}

// forwardCancel drops a CancelRequest unless its client has a statement running.
func (c *Conn) forwardCancel(pid, secret string) error {
	realSecret := secret // of a backend outside the pool
	if owner := c.pool.owner(process{c.server, pid}); owner != nil {
		if realSecret = owner.allowCancel(secret); realSecret == "" {
			return net.ErrClosed
		}
	}
	return c.dialAndSend(strings.TrimSuffix(c.startup, secret) + realSecret)
}

// allowCancel returns the real key, or nothing. The backend then gets no further client, because nobody knows when the
// signal arrives.
func (c *Conn) allowCancel(secret string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.backend == nil || c.owed == 0 && !c.unclean || c.resetting || !equal(secret, c.secret) {
		return ""
	}
	c.unclean = true
	c.settle()
	return c.backend.secret
}
