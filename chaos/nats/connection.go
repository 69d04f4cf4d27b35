package nats

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos"
	"github.com/effectonce/effectonce/chaos/shortage"
)

// closeTimeout ends a wait for something that hangs. A loaded machine may need seconds.
const closeTimeout = 30 * time.Second

// Options configure a connection. The functions are called on the goroutine that serves the consumer, so a function that waits
// holds the ack back. They may call Cut and Expire.
type Options struct {
	// OnAck decides about an ack or a term before the server sees it. After Refuse, AckWait runs out at once.
	OnAck func(Ack) chaos.Answer
	// Acked is called after the server has accepted it, and before the consumer can know. A consumer with AckNone finishes each
	// message when it is delivered; then only Acked is called.
	Acked func(Ack)
	_     struct{}
}

// Ack says that a consumer has finished a message.
type Ack struct {
	Stream, Consumer string
	Sequence         uint64 // of the message in the stream
	All              bool   // the consumer has AckAll: all earlier messages are finished, too
	Term             bool   // the consumer has given the message up
}

// Connection is a proxy between one consumer and the server. It counts as one process: all clients that use its address die
// together. Its methods may be called from several goroutines.
type Connection struct {
	server    *Server
	options   Options
	listener  net.Listener
	running   sync.WaitGroup // the accept loop, and both directions of each link
	acking    sync.Mutex     // one ack at a time, with what happens to it
	onRequest atomic.Pointer[func(name string, hasReply bool) (refuse, loseReply bool)]

	onBucketReply atomic.Pointer[func(name, reply string, content []byte)]

	mu     sync.Mutex
	cut    bool
	links  []*link
	isNATS bool
	pulled time.Time
	first  uint64 // the sequence number of the first message that the consumer has got; 0: none

	repeats   bool
	onNak     map[consumer]func(sequence uint64)
	onPublish func([]byte) (bool, func())
	subject   string // of its last publish
}

// Connect opens a proxy for one consumer. Close it.
func (s *Server) Connect(o Options) (*Connection, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("nats: proxy: %w", err)
	}
	c := &Connection{server: s, options: o, listener: listener}
	c.running.Go(c.accept)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connections[c] = struct{}{}
	return c, nil
}

// URL is the address that the consumer has to use.
func (c *Connection) URL() string { return "nats://" + c.listener.Addr().String() }

// Used returns how often the consumer has connected, and whether it has ever spoken the protocol of NATS, without TLS.
func (c *Connection) Used() (times int, isNATS bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.links), c.isNATS
}

// Received returns the sequence number of the first message that the consumer has got; 0: none.
func (c *Connection) Received() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.first
}

func (c *Connection) accept() {
	for client := range shortage.Clients(c.listener) {
		upstream, err := net.Dial("tcp", c.server.server.Addr().String())
		if err != nil {
			shortage.Note(err)
			client.Close()
			continue
		}
		l := &link{Connection: c, client: client, upstream: upstream.(*net.TCPConn), drained: make(chan struct{})}
		c.mu.Lock()
		if c.links = append(c.links, l); c.cut {
			l.end()
		}
		c.mu.Unlock()
		c.running.Go(l.fromClient)
		c.running.Go(l.fromServer)
	}
}

// Cut ends all connections of the consumer and refuses new ones, as if its process had died. The messages that it had in its
// hands come again after AckWait, or after Expire.
func (c *Connection) Cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
	c.listener.Close()
	for _, l := range c.links {
		l.end()
	}
}

// Expire lets AckWait run out for all messages that the consumer has in its hands: the server delivers them again, and the
// consumer is not told.
func (c *Connection) Expire() error {
	c.mu.Lock()
	var ending []*link
	if c.cut {
		ending = c.links
	}
	c.mu.Unlock()
	late := time.After(closeTimeout)
	for _, l := range ending {
		select {
		case <-l.drained: // all that the server had sent to it is known
		case <-late:
			return fmt.Errorf("nats: the server has not closed a connection within %v", closeTimeout)
		}
	}
	if err := c.server.expire(func(d delivery) bool { return d.to == c }); err != nil {
		return fmt.Errorf("nats: let AckWait run out: %w", err)
	}
	return nil
}

// EndAtNak lets a nak end a message of a consumer, so that the caller decides who gets it again. tell learns of each such message.
func (c *Connection) EndAtNak(stream, name string, tell func(sequence uint64)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onNak = map[consumer]func(uint64){{stream, name}: tell}
}

// Redelivers lets a first delivery look like a second one, as if another consumer had had its message. After
// [Connection.EndAtNak] it applies only to the consumer that is named there.
func (c *Connection) Redelivers(does bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.repeats = does
}

func (c *Connection) isCut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut
}

// Close is Cut, and waits until nothing of the connection runs any more.
func (c *Connection) Close() error {
	c.Cut()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.running.Wait()
	}()
	c.server.mu.Lock()
	delete(c.server.connections, c)
	c.server.mu.Unlock()
	select {
	case <-ended:
		return nil
	case <-time.After(closeTimeout):
		return fmt.Errorf("nats: close: a connection is still in use after %v; an OnAck or Acked may hang", closeTimeout)
	}
}
