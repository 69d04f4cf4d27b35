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
	// The first packet of a connection has no type. Its length is followed by the protocol version, or by cancelCode.
	startupHeaderSize = lengthSize + 4
	cancelCode        = "\x04\xd2\x16\x2e"
	pidSize           = 4
	maxPacket         = 10000 // the server's limit for a start-up packet
)

// logIn talks to the client until it is clear which backend serves it. Only Read calls it, so the client's bytes come
// through a pipe. It returns the next message for the client, if there is one.
func (c *Conn) logIn() (reply []byte, err error) {
	if b := c.offered; b != nil {
		c.offered = nil
		return c.checkPassword(b)
	}
	c.startup, err = readPacket(c.loginIn, 0)
	if err != nil {
		return nil, err
	}
	key, isCancel := strings.CutPrefix(c.startup[lengthSize:], cancelCode)
	if isCancel && len(key) >= pidSize {
		return nil, c.forwardCancel(key[:pidSize], key[pidSize:])
	}
	parameters, _ := readParameters(c.startup)
	b := c.pool.take(c.alive, c.server, parameters)
	switch {
	case b == nil:
		c.pool.makeRoom(c.server)
		return nil, c.dialAndSend(c.startup)
	case b.login.needsPassword():
		c.offered = b
		return wire.PostgresMessage(msgAuthentication, authCleartext), nil
	default:
		return c.reuse(b), nil
	}
}

// checkPassword reads the client's password, and gives it the offered backend if that logged in with the same one.
func (c *Conn) checkPassword(offered *backend) (reply []byte, err error) {
	message, err := readPacket(c.loginIn, typeSize)
	if err == nil && message[0] == msgPassword {
		password := strings.TrimSuffix(message[headerSize:], "\x00")
		if offered.login.accepts(password) {
			return c.reuse(offered), nil
		}
	}
	idle.put(offered)
	if err != nil {
		return nil, err
	}
	return nil, c.dialAndSend(c.startup) // the server judges the password itself
}

// readPacket reads a packet whose length field is at this offset: 0 in a start-up packet, typeSize in a message.
func readPacket(r io.Reader, lengthOffset int) (string, error) {
	header := make([]byte, lengthOffset+lengthSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return "", err
	}
	size := binary.BigEndian.Uint32(header[lengthOffset:])
	if size < lengthSize || size > maxPacket {
		return "", io.ErrUnexpectedEOF
	}
	body := make([]byte, size-lengthSize)
	_, err := io.ReadFull(r, body)
	return string(header) + string(body), err
}

// readParameters sorts the parameters of a start-up packet, because drivers send them in the order of a map.
func readParameters(startup string) (sorted, user string) {
	headerEnd := min(len(startup), startupHeaderSize)
	namesAndValues := strings.Split(startup[headerEnd:], "\x00")
	pairs := slices.Collect(slices.Chunk(namesAndValues, 2))
	slices.SortStableFunc(pairs, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	for _, pair := range pairs {
		if pair[0] == "user" {
			user = pair[len(pair)-1]
		}
	}
	return startup[:headerEnd] + strings.Join(slices.Concat(pairs...), "\x00"), user
}

// dialAndSend opens a real connection with this first packet.
func (c *Conn) dialAndSend(packet string) error {
	socket, err := c.dial(c.alive)
	if err != nil {
		return err
	}
	b := &backend{pool: c.pool, process: process{server: c.server}, socket: socket}
	b.parameters, b.login.user = readParameters(packet)
	_, err = io.WriteString(socket, packet)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loggingIn = true
	c.owed = 1 // a login ends with a ReadyForQuery
	c.attach(b)
	return err
}

// reuse attaches an idle backend, and returns the messages with which a server ends a successful login.
func (c *Conn) reuse(b *backend) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attach(b)
	return slices.Concat(
		wire.PostgresMessage(msgAuthentication, authOK),
		b.login.status,
		c.newCancelKey(),
		wire.PostgresMessage(msgReadyForQuery, noTransaction),
	)
}

// attach sends the client's further bytes to a backend. The caller holds c.mu.
func (c *Conn) attach(b *backend) {
	c.backend = b
	c.socket = b.socket
	c.loginIn.Close()
	c.windDown()
}

// readLogin records a message of a real login, and returns it for the client. The caller holds c.mu.
func (c *Conn) readLogin(message []byte) []byte {
	b := c.backend
	kind, body := message[0], string(message[headerSize:])
	switch {
	case kind == msgAuthentication && body != authOK:
		b.login.exchange = append(b.login.exchange, body)
	case kind == msgParameterStatus:
		b.login.status = append(b.login.status, message...)
	case kind == msgBackendKeyData && len(body) > pidSize:
		b.pid, b.secret = body[:pidSize], body[pidSize:]
		return c.newCancelKey()
	case kind == msgReadyForQuery:
		c.loggingIn = false
		if b.pid == "" || !b.login.verifiable() { // the pool could not repeat this login for another client
			c.unclean = true
		}
	case kind != msgAuthentication && kind != msgNoticeResponse:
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
	return wire.PostgresMessage(msgBackendKeyData, c.backend.pid+c.secret)
}

// forwardCancel drops a CancelRequest unless its client has a statement running.
func (c *Conn) forwardCancel(pid, secret string) error {
	realSecret := secret // of a backend outside the pool
	if owner := c.pool.owner(process{c.server, pid}); owner != nil {
		realSecret = owner.allowCancel(secret)
		if realSecret == "" {
			return net.ErrClosed
		}
	}
	return c.dialAndSend(strings.TrimSuffix(c.startup, secret) + realSecret)
}

// allowCancel returns the backend's real key, or "" if the CancelRequest must be dropped. The signal may arrive at any
// later time, so a backend that is canceled gets no further client.
func (c *Conn) allowCancel(secret string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	isIdle := c.owed == 0 && !c.unclean // the count is not reliable for an unclean backend
	if c.backend == nil || isIdle || c.resetting {
		return ""
	}
	if !constantTimeEqual(secret, c.secret) {
		return ""
	}
	c.unclean = true
	c.windDown()
	return c.backend.secret
}
