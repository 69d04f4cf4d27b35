package proxy

import (
	"errors"
	"fmt"
	"net"
	"slices"
)

// Kind is the name of a fault, the same in plans, histories and reports. Some faults break one request ([Proxy.Arm]),
// the others break the network ([Proxy.BreakNetwork]).
type Kind string

// The faults that break one request. After each of them the client sees the end of its connection.
const (
	// RequestLost: the server gets no byte of the request.
	RequestLost Kind = "request-lost"
	// ReplyLost: the server executes the request. The client gets no byte of the reply.
	ReplyLost Kind = "reply-lost"
	// HalfRequest: the server gets the beginning of the request, too little to execute anything, and then the end of the
	// connection.
	HalfRequest Kind = "half-request"
	// HalfReply: the server executes the request. The client gets about half of the reply, cut inside a message.
	HalfReply Kind = "half-reply"
	// ConnectionCut: the connection ends right after the request was forwarded, whatever the server is doing then. The
	// proxy still reads the reply, so that the outcome does not stay unknown for ever.
	ConnectionCut Kind = "connection-cut"
	// BatchCut: the server gets the first commands of a batch and then the end of the connection. A request with no more
	// commands than these passes unharmed, and the fault does not fire.
	BatchCut Kind = "batch-cut"
)

// The faults that make the real server raise an error at one of [Request.Failable]. The connection lives on. They do
// not fire at a request without such a statement, or if a real error keeps the server from reaching it.
//
// A lone BEGIN succeeds and passes the fault on to the next request of its connection, prepares aside.
const (
	// ServerError is a transient error: 53100 on Postgres, 1021 on MySQL. A COMMIT that meets it rolls back. On Redis
	// it is OOM for a command that needs memory, and BUSY for scripts and the rest. The transaction's EXEC aborts.
	ServerError Kind = "server-error"
	// Conflict is a serialization failure on Postgres (40001), and on MySQL a deadlock (1213), which rolls the
	// transaction back. It does not fire on Redis or at a prepare.
	Conflict Kind = "conflict"
	// StatementTimeout is 57014 on Postgres, as after statement_timeout or a cancel request. Elsewhere it is a [ServerError].
	StatementTimeout Kind = "statement-timeout"
)

func (k Kind) raisesError() bool { return k == ServerError || k == Conflict || k == StatementTimeout }

func (k Kind) breaksRequest() bool {
	return k == BatchCut || k.raisesError() || slices.Contains(RequestKinds(), k)
}

// RequestKinds lists the faults that can break every request. BatchCut is missing, because it needs a batch.
func RequestKinds() []Kind {
	return []Kind{RequestLost, ReplyLost, HalfRequest, HalfReply, ConnectionCut}
}

// breaksReply reports whether the server gets the whole request, and the client does not get the whole reply.
func (k Kind) breaksReply() bool { return k == ReplyLost || k == HalfReply }

// Fault breaks one request.
type Fault struct {
	Kind Kind
	// Request says which one, counted from 1 from now on, over all connections of the proxy in order of arrival.
	Request int
	// Commands says how many commands of the batch the server gets from a BatchCut. Zero means one.
	Commands int
}

// ErrArmed means that another fault is armed already.
var ErrArmed = errors.New("another fault is armed already")

// ArmedFault is a fault that waits for its request or has met it. Its methods may be called from several goroutines.
type ArmedFault struct {
	proxy    *Proxy
	target   int // the number of the request
	commands int // see [Fault.Commands]
	failAt   int // see [Request.FailAt]
	disarmed bool
	over     chan struct{}
	state    State
}

// Arm arms a fault. Only one fault can be armed at a time. It stays armed until it fires, until its connection ends
// without a reply, or until Disarm. Requests that have already begun do not count.
func (p *Proxy) Arm(f Fault) (*ArmedFault, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var err error
	switch {
	case !f.Kind.breaksRequest():
		err = errors.New("this fault cannot break a request")
	case f.Request < 1:
		err = errors.New("requests are counted from 1")
	case p.cut:
		err = net.ErrClosed
	case p.armed != nil:
		err = ErrArmed
	}
	if err != nil {
		return nil, fmt.Errorf("proxy %s: arm %q at request %d: %w", p.name, f.Kind, f.Request, err)
	}
	p.armed = p.newFault(f)
	return p.armed, nil
}

func (p *Proxy) newFault(f Fault) *ArmedFault {
	return &ArmedFault{proxy: p, target: p.requests + f.Request, commands: max(f.Commands, 1), over: make(chan struct{}), state: State{Kind: f.Kind}}
}

// Disarm takes the fault back unless it has fired, and returns its state. If the request has come already, the proxy
// still notes what becomes of it, up to its reply.
func (a *ArmedFault) Disarm() State {
	a.proxy.mu.Lock()
	defer a.proxy.mu.Unlock()
	a.disarmed = true
	a.unarm()
	return a.state
}

// State returns what has become of the fault and of its request so far.
func (a *ArmedFault) State() State {
	a.proxy.mu.Lock()
	defer a.proxy.mu.Unlock()
	return a.state
}

// Over is closed when the server has ended the connection of the request. State().Ended is set then. Over stays open if
// the request never comes, and if its reply reached the client.
func (a *ArmedFault) Over() <-chan struct{} { return a.over }

// fire notes that the fault has done something that cannot be undone. The caller holds p.mu.
func (a *ArmedFault) fire() {
	if a.state.Fired {
		return
	}
	a.state.Fired = true
	a.unarm()
}

// unarm makes room for the next fault. The caller holds p.mu.
func (a *ArmedFault) unarm() {
	if a.proxy.armed == a {
		a.proxy.armed = nil
	}
}
