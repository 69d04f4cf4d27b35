package rabbit

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos"
	"github.com/effectonce/effectonce/chaos/shortage"
)

// Options configure a connection. While one of the functions runs, the proxy holds back what the client sends. They may
// call every method but Flush and Close.
type Options struct {
	// OnAck decides about an ack before the server sees it. Refuse breaks the connection, too, because TCP loses an ack only that way.
	OnAck func(Ack) chaos.Answer
	// Acked is called once the server has taken an ack. With autoAck only Acked is called, at the delivery.
	Acked func(Ack)
	_     struct{}
}

// Ack says that a client has ended a message for good.
type Ack struct {
	Queue  string
	Number int64
	How    string // such as "a nack without requeue"; empty: by an ack of this message alone
}

// Connection is a proxy for one process. Its methods may be called from several goroutines.
type Connection struct {
	space     *Space
	options   Options
	listener  net.Listener
	running   sync.WaitGroup
	onRequest atomic.Pointer[func(name string, hasReply bool) (refuse, loseReply bool)]

	// The mutex of the Space guards the rest.
	cut        bool
	links      map[*link]bool
	seen       Activity
	redelivers bool      // see Redelivers
	onRequeue  func(Ack) // see EndAtRequeue
	onPublish  func(content []byte) (refuse bool, loseAck func())
}

// Activity is what the server has seen of a process.
type Activity struct {
	Dialled, NotAMQP bool
	Read             []string // the queues that it has ever read
	First            int64    // the number of its first message; 0: none
	LastError        string   // with which the server closed a channel or a connection
	LastRoute        string   // of a publish

	// The present state.
	Connections, Channels, Unacked int
	Reads                          []string // the queue of each consumer
}

// Connect opens a proxy. Close it.
func (s *Space) Connect(o Options) (*Connection, error) {
	// The address is the proxy's own, because a client that has outlived its test may still dial an old port.
	address := fmt.Sprintf("127.%d.%d.%d:0", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	listener, err := net.Listen("tcp", address)
	if err != nil { // some systems have only one loopback address
		listener, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, fmt.Errorf("rabbit: proxy: %w", err)
	}
	c := &Connection{space: s, options: o, listener: listener, links: map[*link]bool{}}
	c.running.Go(c.accept)
	return c, nil
}

func (c *Connection) accept() {
	for client := range shortage.Clients(c.listener) {
		c.running.Go(func() { c.serve(client) })
	}
}

// URL is the address that the process has to use. It holds the password.
func (c *Connection) URL() string {
	address := c.listener.Addr().(*net.TCPAddr)
	uri := c.space.uri
	uri.Host, uri.Port = address.IP.String(), address.Port
	return uri.String()
}

// Activity returns what the server has seen so far.
func (c *Connection) Activity() Activity {
	c.space.mu.Lock()
	defer c.space.mu.Unlock()
	a := c.seen
	for l := range c.links {
		a.Connections++
		for _, ch := range l.channels {
			a.Channels++
			a.Unacked += len(ch.unacked)
			for _, consumer := range ch.consumers {
				a.Reads = append(a.Reads, consumer.queue)
			}
		}
	}
	return a
}

// EndAtRequeue turns a nack or a reject with requeue into an ack, so that the caller decides who gets the messages
// again. tell is called for each message. A channel with transactions requeues as usual.
func (c *Connection) EndAtRequeue(tell func(Ack)) {
	c.space.mu.Lock()
	defer c.space.mu.Unlock()
	c.onRequeue = tell
}

// Redelivers lets the first delivery of a message of [Space.Publish] look like a second one, as if another consumer had
// died with it.
func (c *Connection) Redelivers(does bool) {
	c.space.mu.Lock()
	defer c.space.mu.Unlock()
	c.redelivers = does
}

// IsSerial reports whether only one consumer at a time gets messages of a queue.
func (s *Space) IsSerial(queue string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queues[queue] != nil && s.queues[queue].isSerial
}

func (c *Connection) allLinks() []*link {
	c.space.mu.Lock()
	defer c.space.mu.Unlock()
	return slices.Collect(maps.Keys(c.links))
}

// Flush waits until the process has closed its connections, and the server has got all that it sent.
func (c *Connection) Flush(ctx context.Context) {
	for _, l := range c.allLinks() {
		select {
		case <-l.ended:
		case <-ctx.Done():
		}
	}
}

// Cut ends all connections and refuses new ones, as if the process had died. The server requeues its unacknowledged messages.
func (c *Connection) Cut() {
	c.space.mu.Lock()
	c.cut = true
	c.space.mu.Unlock()
	c.listener.Close()
	for _, l := range c.allLinks() {
		l.end()
	}
}

// Close is Cut, and waits until the server has closed its side.
func (c *Connection) Close() error {
	c.Cut()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.running.Wait()
	}()
	const closeTimeout = 2 * replyTimeout
	select {
	case <-ended:
		return nil
	case <-time.After(closeTimeout):
		return fmt.Errorf("rabbit: close: a connection is still in use after %v; a function of its options may hang", closeTimeout)
	}
}
