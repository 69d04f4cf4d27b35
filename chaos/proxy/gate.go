package proxy

import (
	"bytes"
	"cmp"
	"net"
	"slices"

	"github.com/effectonce/effectonce/chaos/internal/wire"
	"github.com/effectonce/effectonce/model"
)

// Gate decides when each request reaches the server, and whether it breaks. Handshakes and pings bypass it. What a
// client sends while it waits for a reply belongs to the request of that reply, unless that is a lone BEGIN.
//
// The proxy calls the methods without its lock, one at a time for each connection. They may call every method of the
// proxy except Drain and Close, which wait for them.
type Gate interface {
	// Arrived is called before the server sees a byte of the request. The request waits until [Request.Release].
	Arrived(*Request)
	// Waits is called when Postgres reports that the request waits for a lock. The session needs log_lock_waits=on,
	// client_min_messages=log and English messages. The client does not get these notices.
	Waits(*Request)
	// Ended is called once for each request, before the client can see the end of the reply or of the connection. If the
	// connection ends before Release, the request never reaches the server. If it ends before the reply, the server may
	// still be at work; see [Proxy.Ending].
	Ended(*Request, Reply)
}

// replyReader is a gate that also wants the server's bytes, before the client gets them. It must not keep them.
type replyReader interface{ ReadReply([]byte) }

func (p *Proxy) showReply(b []byte) {
	p.mu.Lock()
	reader, reads := p.gate.(replyReader)
	p.mu.Unlock()
	if reads {
		reader.ReadReply(b)
	}
}

// SetGate sends all further requests through g; nil removes it. A request that has arrived stays with its gate.
func (p *Proxy) SetGate(g Gate) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gate = g
}

// Role says what a request means for the data and for its transaction.
type Role = wire.Role

const (
	// Statement is every request without another role, and a batch of mixed roles.
	Statement = wire.Statement
	// Read is plainly read-only: a SELECT without locks or unknown functions, GET, EXISTS, WATCH and the like.
	Read = wire.Read
	// Begin is BEGIN, START TRANSACTION or MULTI.
	Begin = wire.Begin
	// Commit is COMMIT or EXEC.
	Commit = wire.Commit
	// Rollback is ROLLBACK, ROLLBACK TO, DISCARD or UNWATCH.
	Rollback = wire.Rollback
	// Prepare is a round trip that only prepares statements. Requests and Arm do not count it.
	Prepare = wire.Prepare
)

// Request is a request at a [Gate].
type Request struct {
	Server     int    // 0 is Options.Upstream; those of AddServer follow
	Session    uint32 // the backend's pid on Postgres, the connection id on MySQL, else 0
	Connection int    // from 1, over all connections of the proxy
	Database   int    // the logical one that a Redis client has selected
	Protocol   Protocol
	Name       string // as [State.Request]
	// Text is the statements or commands on one line. A question mark stands for each SQL literal and Redis value.
	Text          string
	Role          Role
	InTransaction bool // before the request
	// Failable has the first word of each statement or command at which a real server can fail, in order. It leaves out
	// BEGIN, ROLLBACK, MULTI, WATCH, an advisory unlock, the statements of an aborted transaction and the like.
	Failable []string

	raw        []byte
	isBatched  bool // the client has sent further requests in the same write
	connection *connection
	gate       Gate
	decision   chan forwarding // has room for the head of a split pipeline and the one decision

	// The proxy's mu guards these.
	decided bool // the request was released or dropped
	failAt  int
	head    *pipelineHead // set by Split
}

// Index returns the position of a value in the request as the client sent it, or -1. The values themselves stay hidden.
func (r *Request) Index(value []byte) int { return bytes.Index(r.raw, value) }

// IsImplicitTransaction reports whether Postgres runs the whole request in one transaction of its own, unless a statement begins or
// ends one. A pipeline with several Syncs has several transactions.
func (r *Request) IsImplicitTransaction() bool {
	return r.Protocol == Postgres && !r.InTransaction && !r.isBatched
}

// TextWithTTLs is Text with the TTLs of Redis commands, for a reader. Text masks them because it identifies a request, and a
// TTL may differ in each run.
func (r *Request) TextWithTTLs() string {
	if r.Protocol != Redis {
		return r.Text
	}
	return cmp.Or(wire.DescribeWithTTLs(r.raw), r.Text)
}

// Ports returns the TCP ports of the request's connection: that of the client, and the one that it has dialled.
func (r *Request) Ports() (client, proxy int) {
	conn := r.connection.client
	return conn.RemoteAddr().(*net.TCPAddr).Port, conn.LocalAddr().(*net.TCPAddr).Port
}

// forwarding is what the server gets of a request, and whether the client's requests end with it.
type forwarding struct {
	bytes  []byte
	last   bool
	isHead bool // the rest of the request waits
}

// Reply is what became of a [Request].
type Reply struct {
	// Summary is "INSERT 0 1", "1 row: true", "OK", "nil", "error 23505: ...", [model.NoReply] or the like. Of the user's
	// data it shows only booleans and integers of one digit.
	Summary       string
	Failed        bool // the server answered with an error
	Lost          bool // the client does not get the reply
	Executed      bool // the server got the real request, or statements of a broken batch that it may have kept
	Broken        Kind // the fault that fired, if any
	InTransaction bool // after the request; false if the connection ends
	Settled       bool // the server has answered and has no open transaction, also if the client does not get that answer
}

// FailAt aims the [ServerError] or [Conflict] of a later Release at the n-th of Failable, from 1. The statements before
// it run, and those after it fare as after a real error. If there is no n-th, the request passes unharmed.
//
// By default, and for 0, the first SQL statement fails, or each Redis command.
func (r *Request) FailAt(n int) {
	p := r.connection.proxy
	p.mu.Lock()
	defer p.mu.Unlock()
	r.failAt = n
}

// Release lets the request go, broken by this fault. It passes unharmed if the kind is empty or cannot apply to it. A
// fault that [Proxy.Arm] aimed at the same request, or that a BEGIN passed on to it, takes precedence.
//
// Any goroutine may call Release. It does nothing if the request was released or dropped before.
func (r *Request) Release(kind Kind) {
	c := r.connection
	c.proxy.mu.Lock()
	defer c.proxy.mu.Unlock()
	if r.decided {
		return
	}
	hasArmedFault := c.fault != nil && !c.fault.disarmed
	if kind.breaksRequest() && r.head == nil && !hasArmedFault {
		c.attach(c.proxy.newFault(Fault{Kind: kind}))
		c.fault.failAt = r.failAt
	}
	r.decided = true
	out, last := c.release()
	r.decision <- forwarding{bytes: out, last: last}
}

// arrive stops the held bytes at the gate. The caller holds p.mu.
func (c *connection) arrive() {
	text, role := c.protocol.Describe(c.held.Batch)
	status := c.conversation.Status()
	if status.InRequest { // longer than maxGated
		role = Statement
	}
	r := &Request{
		Server:        slices.Index(c.proxy.ports, c.port),
		Session:       status.Session,
		Connection:    c.number,
		Database:      status.Database,
		Protocol:      c.protocol,
		Name:          c.held.title(),
		Text:          cmp.Or(text, c.held.title()),
		Role:          role,
		InTransaction: c.held.InTransaction,
		raw:           bytes.Clone(c.held.Bytes),
		isBatched:     c.held.Last > 0,
		connection:    c,
		gate:          c.proxy.gate,
		decision:      make(chan forwarding, 2),
	}
	if !status.InRequest {
		r.Failable = c.conversation.Failable(c.held.Batch)
	}
	c.gated = r
	c.arrived = r
	c.gateCalls = append(c.gateCalls, func() { r.gate.Arrived(r) })
}

// endGated ends the request that came through the gate, if there is one. The caller holds p.mu.
func (c *connection) endGated(answered bool) {
	r := c.gated
	if r == nil {
		return
	}
	reply := Reply{Summary: model.NoReply, Lost: !answered, Executed: r.decided || r.head != nil}
	if a := c.fault; a != nil && a.state.Fired {
		reply.Broken = a.state.Kind
		reply.Executed = a.state.Outcome() != NotExecuted
		if a.state.Kind.breaksReply() {
			reply.Lost = true
		}
	}
	if answered {
		reply.Summary, reply.Failed = c.conversation.Summary()
		reply.Settled = !c.conversation.Status().InTransaction
		reply.InTransaction = !reply.Lost && !reply.Settled
	}
	if !r.decided { // the request still waits at the gate, and is dropped
		r.decided = true
		c.counted = false
		c.finished = true
		r.decision <- forwarding{bytes: c.unlock(), last: true}
	}
	c.gated = nil
	c.gateCalls = append(c.gateCalls, func() { r.gate.Ended(r, reply) })
}

// callGate makes the calls that were queued under p.mu. When it returns, all of them have returned.
func (c *connection) callGate() {
	c.calling.Lock()
	defer c.calling.Unlock()
	p := c.proxy
	p.mu.Lock()
	for len(c.gateCalls) > 0 {
		call := c.gateCalls[0] // stays in the queue while it runs, so that closeClient waits for it
		p.mu.Unlock()
		call()
		p.mu.Lock()
		c.gateCalls = c.gateCalls[1:]
	}
	p.mu.Unlock()
}

// closeClient ends the client's side as soon as the gate knows how its request ended. The caller holds p.mu.
func (c *connection) closeClient() {
	c.clientEnded = true
	c.endGated(false)
	if len(c.gateCalls) == 0 {
		c.client.Close()
		return
	}
	c.gateCalls = append(c.gateCalls, func() { c.client.Close() })
	c.proxy.running.Go(c.callGate)
}

// waitAtGate waits for the decision about the request that has just arrived. It keeps reading, to notice a client that
// leaves, and returns what it read.
func (c *connection) waitAtGate(input <-chan []byte) (_ forwarding, read []byte) {
	r := c.arrived
	c.arrived = nil
	c.callGate()
	for {
		select {
		case decision := <-r.decision:
			if !decision.isHead {
				return decision, read
			}
			c.requests.send(decision.bytes)
		case b, open := <-input:
			read = append(read, b...)
			clientLeft := !open || r.Protocol.IsGoodbye(read)
			if clientLeft {
				c.proxy.mu.Lock()
				c.closeClient()
				c.proxy.mu.Unlock()
			}
			if clientLeft || len(read) > maxGated {
				input = nil // stop reading, and only wait for the decision
			}
		}
	}
}
