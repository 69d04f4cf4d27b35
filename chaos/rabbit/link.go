package rabbit

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// link is one connection of a client, with the one to the server behind it.
type link struct {
	*Space
	process          *Connection
	client, upstream net.Conn
	muted            atomic.Bool   // the client gets nothing more
	ended            chan struct{} // closed when the server's side has ended

	sending sync.Mutex // guards opened and closing, and is held during each write of commands to the server
	opened  bool       // the handshake is over
	closing bool       // the server gets nothing more

	channels map[uint16]*channel // that are open; the mutex of the Space guards them
}

// channel is the state of an open channel.
type channel struct {
	awaited method        // the reply that [link.ask] waits for
	replies chan *command // closed with the channel
	reason  string        // replaces the text with which the server closes it
	closing bool          // the client has sent channel.close, so one more request would be an error of the connection

	declared  string               // the queue that was declared last
	consumers map[string]*consumer // by tag; the empty tag stands for basic.get
	unacked   map[uint64]*stored   // by delivery tag
	delivered uint64               // the tag of the last delivery that has passed the proxy

	transactional bool
	uncommitted   []settlement

	published   uint64          // the tag of the last publish with a confirm
	unconfirmed map[uint64]bool // by tag; true: the publish gets a nack; nil: the channel has no confirms
}

func (c *Connection) serve(client net.Conn) {
	defer client.Close()
	s := c.space
	upstream, err := net.DialTimeout("tcp", s.server(), replyTimeout)
	s.noteFailure(err)
	if err != nil {
		shortage.Note(err)
		return
	}
	l := &link{
		Space:    s,
		process:  c,
		client:   client,
		upstream: upstream,
		ended:    make(chan struct{}),
		channels: map[uint16]*channel{},
	}
	s.mu.Lock()
	c.links[l] = true
	c.seen.Dialled = true
	isCut := c.cut
	s.mu.Unlock()
	c.running.Go(l.fromServer)
	defer l.end()
	if isCut || !l.greet() {
		return
	}
	r := newReader(client)
	for {
		next, err := r.next()
		if err != nil || l.muted.Load() {
			return
		}
		l.fromClient(next)
	}
}

// greet passes on the client's first bytes, and reports whether the connection goes on.
func (l *link) greet() bool {
	first := make([]byte, len(greeting))
	if _, err := io.ReadFull(l.client, first); err != nil {
		return false
	}
	if string(first) != greeting {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.process.seen.NotAMQP = true
		return false
	}
	_, err := l.upstream.Write(first)
	return err == nil
}

// end breaks the client's side. The server's side closes in order, so that it executes exactly what the proxy has sent.
func (l *link) end() {
	l.muted.Store(true)
	l.client.Close()
	_ = l.upstream.SetDeadline(time.Now().Add(replyTimeout))
	const replySuccess = 200
	l.send(closeCommand(replySuccess, "the client is gone"))
}

func closeCommand(code uint16, text string) *command {
	noFailedMethod := make([]byte, 4) // the ids of a class and a method
	return &command{method: connectionClose, code: code, text: text, rest: noFailedMethod}
}

// send writes commands to the server, all or none.
func (l *link) send(commands ...*command) {
	var frames []byte
	for _, c := range commands {
		encoded, err := l.toServer(*c)
		if err != nil {
			l.noteFailure(err)
			l.upstream.Close()
			return
		}
		frames = append(frames, encoded...)
	}
	l.sending.Lock()
	defer l.sending.Unlock()
	if l.closing {
		return
	}
	switch commands[0].method {
	case connectionOpen:
		l.opened = true
	case connectionClose:
		l.closing = true
	}
	_, err := l.upstream.Write(frames)
	closesDuringHandshake := l.closing && !l.opened
	if err != nil || closesDuringHandshake {
		l.upstream.Close()
	}
}

// sendToClient writes a command to the client, unless the link is muted.
func (l *link) sendToClient(c *command) {
	if !l.muted.Load() {
		_, _ = l.client.Write(c.encode()) // serve notices a client that is gone
	}
}

// ask sends commands and takes the reply to the last one. It returns nil if the channel closes first.
func (l *link) ask(ch *channel, commands ...*command) *command {
	l.mu.Lock()
	ch.awaited = commands[len(commands)-1].method + 1 // the id of a reply follows that of its request
	l.mu.Unlock()
	l.send(commands...)
	return <-ch.replies
}

// execute sends a command that has no reply, and reports whether the server has accepted it. A harmless request follows
// the command; its reply comes only if the server has not closed the channel.
func (l *link) execute(ch *channel, c *command) bool {
	probe := &command{channel: c.channel, method: exchangeDeclare, text: amqp.ExchangeDirect, bits: passive}
	return l.ask(ch, c, probe) != nil
}

func (l *link) fromClient(c *command) {
	ch := l.noteRequest(c)
	switch {
	case ch == nil:
		l.send(c)
	case l.isLost(ch, c):
		l.end()
	case c.method == exchangeDeclare, c.method == queueDeclare, c.method == queueBind, c.method == queueUnbind:
		l.declare(ch, c)
	case c.method == basicAck, c.method == basicNack, c.method == basicReject:
		l.settle(ch, c)
	case c.method == txCommit:
		l.commit(ch, c)
	case c.method == basicPublish:
		l.publish(ch, c)
	default:
		l.send(c)
	}
}

// noteRequest follows a command of the client, and returns its channel, or nil if that is not open.
func (l *link) noteRequest(c *command) *channel {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case c.method == connectionOpen:
		c.text = l.uri.Vhost
	case c.method == channelOpen && l.process.links[l]:
		l.channels[c.channel] = &channel{
			replies:   make(chan *command, 1),
			consumers: map[string]*consumer{},
			unacked:   map[uint64]*stored{},
		}
	}
	ch := l.channels[c.channel]
	if ch == nil {
		return nil
	}
	ch.nameQueue(c)
	switch c.method {
	case basicConsume, basicGet:
		l.subscribe(ch, c)
	case basicCancel:
		if consumer := ch.consumers[c.text]; consumer != nil {
			consumer.cancelledByClient = true
		}
	case exchangeDelete:
		for _, q := range l.queues {
			q.bindings = slices.DeleteFunc(q.bindings, func(b binding) bool { return b.exchange == c.exchange })
		}
	case basicRecover:
		l.releaseAll(ch)
	case channelClose:
		ch.closing = true
	case confirmSelect:
		if ch.unconfirmed == nil {
			ch.unconfirmed = map[uint64]bool{}
		}
	case txSelect, txRollback:
		ch.transactional = true
		ch.uncommitted = nil
	}
	return ch
}

func (l *link) fromServer() {
	r := newReader(l.upstream)
	for {
		c, err := r.next()
		if err != nil {
			break
		}
		l.toClient(c)
		if c.method.hasContent() {
			l.deliver(c)
		}
		for _, reply := range l.noteReply(c) {
			l.sendToClient(reply)
		}
		if c.method == connectionCloseOK || c.method == connectionClose {
			break
		}
	}
	l.upstream.Close()
	// A client may take the end of its connection for an error if it comes right after the close-ok.
	_ = l.client.SetReadDeadline(time.Now().Add(time.Second))
	l.mu.Lock()
	defer l.mu.Unlock()
	for number := range l.channels {
		l.forget(number)
	}
	delete(l.process.links, l)
	close(l.ended)
}

// noteReply returns what the client gets for a command of the server.
func (l *link) noteReply(c *command) []*command {
	l.mu.Lock()
	defer l.mu.Unlock()
	ch := l.channels[c.channel]
	channelIsClosed := ch == nil && c.channel != 0 // channel 0 is the connection itself
	switch {
	case c.method == connectionClose:
		l.process.seen.LastError = c.text
	case channelIsClosed && c.method != channelClose && c.method != channelCloseOK:
		return nil // at a late frame of a closed channel, amqp091-go closes the whole connection
	case ch == nil:
	case c.method == ch.awaited:
		ch.awaited = 0
		ch.replies <- c
		return nil
	case c.method == channelClose:
		if ch.reason != "" {
			c.text = ch.reason
		}
		l.process.seen.LastError = c.text
		l.forget(c.channel)
	case c.method == channelCloseOK:
		l.forget(c.channel)
	case c.method == basicCancel, c.method == basicCancelOK:
		if consumer := ch.consumers[c.text]; consumer != nil && consumer.cancelledByProxy {
			// The client has not asked for this, so it gets a cancel of the server in place of the cancel-ok.
			c.method = basicCancel
			c.bits = cancelNoWait
		}
		delete(ch.consumers, c.text)
	case c.method == basicAck, c.method == basicNack:
		return ch.confirms(c)
	}
	return []*command{c}
}

// forget notes that a channel is closed. The caller holds l.mu.
func (l *link) forget(number uint16) {
	l.releaseAll(l.channels[number])
	close(l.channels[number].replies)
	delete(l.channels, number)
}
