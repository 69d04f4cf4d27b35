package kafka

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// maxFetchWait shortens the time that the broker holds back an empty fetch. Some clients cannot close while a fetch waits,
// and their default is 10 s.
const maxFetchWait = 50 * time.Millisecond

// link is one connection of the consumer, and the one to the broker behind it.
type link struct {
	*Connection
	client, upstream net.Conn
	fetching         map[topicPartition]bool // what its last fetch asked for
}

// addressFor returns the address that the consumer sees in place of a node's address.
func (c *Connection) addressFor(node string) (*net.TCPAddr, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cut {
		return nil, net.ErrClosed
	}
	if l := c.listeners[node]; l != nil {
		return l.Addr().(*net.TCPAddr), nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(c.host, "0"))
	if err != nil { // some systems have only one loopback address
		l, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, err
	}
	c.listeners[node] = l
	c.running.Go(func() { c.accept(l, node) })
	return l.Addr().(*net.TCPAddr), nil
}

func (c *Connection) accept(l net.Listener, node string) {
	for client := range shortage.Clients(l) {
		c.mu.Lock()
		if c.cut {
			client.Close()
		} else {
			c.clients[client] = node
			c.running.Go(func() { c.serve(client, node) })
		}
		c.mu.Unlock()
	}
}

// serve answers the requests of one connection one after the other, as a broker does. It always waits for the reply to a
// request that the broker has got, also after Cut: the reply to a join says which member has to leave.
func (c *Connection) serve(client net.Conn, node string) {
	defer func() {
		client.Close()
		c.mu.Lock()
		delete(c.clients, client)
		c.mu.Unlock()
	}()
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	upstream, err := c.broker.network.DialContext(ctx, "tcp", node)
	cancel()
	if err != nil {
		shortage.Note(err)
		return // the consumer sees a node that is down
	}
	c.mu.Lock()
	c.upstream[upstream] = true
	c.mu.Unlock()
	defer func() {
		upstream.Close()
		c.mu.Lock()
		delete(c.upstream, upstream)
		c.mu.Unlock()
	}()
	l := link{Connection: c, client: client, upstream: upstream}
	for err == nil {
		err = l.next()
	}
	if errors.Is(err, io.EOF) { // the consumer has closed it
		forget(client)
	}
	if other, ok := errors.AsType[notKafkaError](err); ok {
		c.mu.Lock()
		c.seen.notKafka = string(other)
		c.mu.Unlock()
	}
}

// forget closes a connection whose consumer has gone. The kernel would otherwise remember it for minutes, and a long run makes more
// connections than a machine can remember.
func forget(client net.Conn) {
	if tcp, ok := client.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	client.Close()
}

// next reads one request and answers it.
func (l *link) next() error {
	frame, err := readFrame(l.client)
	if err != nil {
		return err
	}
	q, err := parseRequest(frame)
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.seen.requests++
	l.mu.Unlock()
	reply, err := l.answerOrBreak(q)
	if err != nil || reply == nil {
		return err
	}
	_, err = l.client.Write(reply)
	return err
}

// forward sends a request to the broker and returns the reply. After Cut no more requests reach the broker.
func (l *link) forward(q *request) ([]byte, error) {
	l.mu.Lock()
	cut := l.cut
	l.mu.Unlock()
	if cut {
		return nil, net.ErrClosed
	}
	return q.exchange(l.upstream)
}

// disconnect ends all connections to a node and refuses new ones, because the node is gone.
func (c *Connection) disconnect(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.listeners[node]; l != nil {
		l.Close()
	}
	for client, to := range c.clients {
		if to == node {
			client.Close()
		}
	}
}
