package kafka

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos"
)

const (
	dialTimeout  = 5 * time.Second
	closeTimeout = 5 * time.Second
)

// Options configure a connection. The functions are called on the goroutine that serves the consumer's request, so a
// function that waits holds the request back. They may call Cut.
type Options struct {
	// OnCommit decides about an offset commit before the broker sees it. It is called for each partition of a request. One
	// Refuse refuses the whole request; otherwise one LoseReply loses the whole reply.
	OnCommit func(Commit) chaos.Answer
	// Committed is called after the broker has accepted a commit and before the consumer gets the reply.
	Committed func(Commit)
	// BeginsAtZero selects the topics in which a group without a commit is told the offset 0.
	BeginsAtZero func(topic string) bool
	_            struct{}
}

// Commit is the offset that a consumer commits for one partition: that of the next message to read.
type Commit struct {
	Group     string
	Topic     string
	Partition int32
	Offset    int64
}

// Connection is a proxy between one consumer and the broker. It counts as one process: all clients that use its addresses
// die together. Its methods may be called from several goroutines.
type Connection struct {
	broker  *Broker
	options Options
	host    string         // a loopback address of its own: a client that has outlived its test may still call an old port
	running sync.WaitGroup // accept loops, and one goroutine for each connection of the consumer

	expiring sync.Mutex   // no JoinGroup or SyncGroup begins meanwhile
	syncs    atomic.Int32 // without a reply

	firstFetches   sync.Map // offsets, by topicPartition
	onRebalance    atomic.Pointer[func()]
	onMissingTopic atomic.Pointer[func(name string)]
	onRequest      atomic.Pointer[func(name string, hasReply bool) (refuse, loseReply bool)]

	partitionFault atomic.Pointer[partitionFault]
	onPublish      atomic.Pointer[func([]byte) (bool, func())]

	mu        sync.Mutex
	cut       bool
	expired   bool                    // after Cut: a member whose join is answered now leaves at once
	listeners map[string]net.Listener // one for each node, by the node's address
	clients   map[net.Conn]string     // connections of the consumer, with the node's address
	upstream  map[net.Conn]bool       // connections to the broker
	members   map[member]net.Conn     // the connection to the broker on which a member waits for the answer to its join
	seen      seen

	transactions map[string]transaction // that have offsets and are open, by transactional id
}

// member is a consumer's membership in a group.
type member struct{ group, id string }

// Connect opens a proxy for one consumer. Close it.
func (b *Broker) Connect(o Options) (*Connection, error) {
	c := &Connection{
		broker: b, options: o, host: fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254)), listeners: map[string]net.Listener{}, clients: map[net.Conn]string{}, upstream: map[net.Conn]bool{},
		members: map[member]net.Conn{}, seen: newSeen(), transactions: map[string]transaction{},
	}
	for _, address := range b.addresses() {
		if _, err := c.addressFor(address); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.connections[c] = struct{}{}
	return c, nil
}

// Brokers returns the addresses that the consumer has to use. It never sees others, because the proxy replaces the
// addresses in the broker's replies.
func (c *Connection) Brokers() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var addresses []string
	for _, l := range c.listeners {
		addresses = append(addresses, l.Addr().String())
	}
	slices.Sort(addresses)
	return addresses
}

// Cut ends all connections of the consumer and refuses new ones, as if its process had died. Requests that the broker has
// already got still take effect. The broker keeps the consumer's memberships until their sessions time out, or until
// Expire.
func (c *Connection) Cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
	for _, l := range c.listeners {
		l.Close()
	}
	for client := range c.clients {
		forget(client)
	}
}

// Expire lets the consumer's sessions run out: the broker removes its members from all groups, and the consumer is not
// told. A living member that waits for the answer to its join stays, because a broker keeps it, too.
//
// After Cut its open transactions are aborted. All members leave, and no commit of them can take effect any more. A broker names a new member only in the
// reply to its join, so such a member leaves as soon as its join is answered.
func (c *Connection) Expire(ctx context.Context) error {
	c.lockBetweenSyncs()
	defer c.expiring.Unlock()
	c.mu.Lock()
	c.expired = c.cut
	leaving := map[member]net.Conn{}
	for m, waiting := range c.members {
		if c.cut || waiting == nil {
			leaving[m] = waiting
			delete(c.members, m)
		}
	}
	isDead := c.cut
	c.mu.Unlock()
	var err error
	if isDead {
		err = c.abortAll(ctx)
	}
	for m, waiting := range leaving {
		err = errors.Join(err, leave(ctx, c.broker.client, m))
		if waiting != nil {
			waiting.Close() // the broker may never answer this join
		}
	}
	return err
}

// Close is Cut and Expire. A join that is still not answered goes on in the background until Broker.Close.
func (c *Connection) Close() error {
	c.Cut()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return c.Expire(ctx)
}

// end waits until nothing of this connection runs any more.
func (c *Connection) end() error {
	c.mu.Lock()
	for upstream := range c.upstream {
		upstream.Close()
	}
	c.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.running.Wait()
	}()
	select {
	case <-ended:
		return nil
	case <-time.After(closeTimeout):
		return fmt.Errorf("kafka: close: a connection is still in use after %v; an OnCommit or Committed may hang", closeTimeout)
	}
}
