package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

// connection is one connection through a proxy. Each direction has its own goroutine. They share their state under the
// proxy's mu, and in this order: a request is noted before the server can see it, a reply before the client can.
//
// A request is held back until it is complete, together with the earlier ones of the same write. So the proxy decides
// what happens to it before the server has seen any byte of it.
type connection struct {
	proxy             *Proxy
	port              *port
	number            int // from 1, over all connections of the proxy
	client            *net.TCPConn
	server            serverConn
	upstream          string
	requests, replies *outlet

	network       *BrokenNetwork // set before networkBroken is closed
	networkBroken chan struct{}  // closed before BreakNetwork returns
	dropped       chan struct{}  // closed when everything that is held must be dropped
	killed        bool           // dropped is closed
	clientEnded   bool
	serverEnded   bool
	parts         int           // how many of requestsDone, repliesDone and serverDone are still to come
	done          chan struct{} // closed after all three
	writing       sync.Mutex    // held during each write to the server

	protocol     Protocol
	conversation wire.Conversation // nil until the protocol is known
	greeting     []byte            // what the server said before that
	tlsRefused   bool              // the client asked for TLS, got a no, and has not gone on without TLS

	// Only the goroutine that copies requests uses these, see withSync.
	lastBytes                     []byte
	syncsAfterFlush, flushesAlone bool
	queuesAlone                   bool // see withPipeline

	held     batch
	served   bool // a request has come, so the login is over
	counted  bool // a request was counted or has reached the gate, and its reply is still to come
	unhit    bool // the last bytes of the client were a request, and no network fault has hit it or its reply
	fault    *ArmedFault
	finished bool // nothing more of the client is forwarded

	begun      chan struct{} // closed at the answer to a lone BEGIN; nil: none is under way
	afterBegin []byte        // what came in the same piece as that BEGIN
	postponed  *ArmedFault   // an error that was aimed at it, and waits for the next request

	gated     *Request   // has arrived at the gate and has not ended
	arrived   *Request   // for waitAtGate; only the goroutine that copies requests uses it
	gateCalls []func()   // see callGate
	calling   sync.Mutex // held during callGate
	unlocking bool       // the server's last answer will be to the command of unlock

	partial     []byte // the beginning of a message of the server that the client may never get
	passing     bool   // the client got the beginning of the server's current message
	reply       []byte // what is kept of a reply that must be cut in half
	messageEnds []int  // where messages end in reply
	halfSent    bool   // the client got its half
}

// batch is what the client has sent and the server has not got yet.
type batch struct {
	wire.Batch
	requestStart  int    // where the current request begins
	executesAfter int    // how many bytes make the server execute something; 0: it executes nothing
	cuts          []int  // where it can be cut, so that the server executes one more command each time
	name          string // of the first command
	partialName   string // of the current request, if it is incomplete
	commands      int
	prepared      []wire.SQL
	onlyBegins    bool
}

func (b *batch) title() string {
	if b.commands > 1 {
		return fmt.Sprintf("%s and %d more", b.name, b.commands-1)
	}
	return b.name
}

const (
	// maxHeld limits how much of one request is held back. The proxy assumes that a longer request executes something,
	// and forwards it as it comes.
	maxHeld = 1 << 20
	// maxGated replaces maxHeld behind a gate, which needs the whole request to describe or replace it.
	maxGated = 64 << 20
	// maxReply limits how much of a reply is kept.
	maxReply = 1 << 20
)

// fromClient takes bytes of the client. It returns what to forward now, and whether the client's requests end with it.
func (c *connection) fromClient(b []byte) (out []byte, last bool) {
	c.proxy.mu.Lock()
	defer c.proxy.mu.Unlock()
	if c.finished { // killed meanwhile
		return nil, true
	}
	from := len(c.held.Bytes)
	if from == 0 {
		c.held.Bytes, c.held.InTransaction = b, c.conversation != nil && c.conversation.Status().InTransaction
	} else {
		c.held.Bytes = append(c.held.Bytes, b...)
	}
	if c.conversation == nil {
		if err := c.detectProtocol(); err != nil {
			return nil, c.refuseTLS(err)
		}
		if c.conversation == nil {
			return nil, false // more bytes are needed
		}
		from = 0
	}
	if err := c.findRequests(from); err != nil {
		return nil, c.refuseTLS(err)
	}
	return c.forward(false)
}

// clientLeft takes the end of the client's bytes, and returns what was still held back.
func (c *connection) clientLeft() []byte {
	c.proxy.mu.Lock()
	defer c.proxy.mu.Unlock()
	hidesTLS := c.conversation != nil && c.conversation.Status().HidesTLS
	if hidesTLS && !c.clientEnded && c.proxy.lastUnencrypted < c.number {
		c.proxy.tls = fmt.Errorf("proxy %s: the client left before its login and may insist on TLS, "+
			"which the proxy does not offer: connect without it (tls=false)", c.proxy.name)
	}
	c.clientEnded = true
	c.endGated(false)
	if c.tlsRefused && c.proxy.lastUnencrypted < c.number {
		c.proxy.tls = fmt.Errorf("proxy %s: the client asked for TLS, which the proxy does not offer, and left: connect without it (sslmode=disable)", c.proxy.name)
	}
	if c.finished || c.conversation == nil && len(c.held.Bytes) == 0 {
		return nil
	}
	out, _ := c.forward(true)
	return out
}

// findRequests looks for requests in the held bytes from this position on. The only error is ErrTLS.
func (c *connection) findRequests(at int) error {
	h := &c.held
	for at < len(h.Bytes) {
		h.Bytes = slices.Delete(h.Bytes, at, at+wire.NeedlessFlush(c.conversation, h.Bytes[at:]))
		n, r, err := c.conversation.ReadRequest(h.Bytes[at:])
		if errors.Is(err, wire.ErrTLS) {
			return err
		}
		if err != nil {
			c.follow(UnknownProtocol, err)
			_, r, _ = c.conversation.ReadRequest(nil)
			n, r.ExecutesAfter = len(h.Bytes)-at, len(h.Bytes)-h.requestStart
		}
		at += n
		if r.ExecutesAfter > 0 && h.executesAfter == 0 {
			h.executesAfter, h.name = h.requestStart+r.ExecutesAfter, r.Name
		}
		if end := h.requestStart + r.ExecutesAfter; r.ExecutesAfter > 0 && (len(h.cuts) == 0 || end > h.cuts[len(h.cuts)-1]) {
			h.cuts = append(h.cuts, end)
		}
		if !r.Complete {
			h.partialName = r.Name
			continue
		}
		h.partialName = ""
		h.commands += r.Commands
		h.SQL, h.prepared = append(h.SQL, r.Executes...), append(h.prepared, r.Prepares...)
		if r.Unencrypted {
			c.tlsRefused = false
			c.proxy.lastUnencrypted, c.proxy.tls = max(c.proxy.lastUnencrypted, c.number), nil
		}
		if r.Refusal != 0 {
			// Nothing else writes to the client now, because the server has not got a byte yet.
			_, _ = c.client.Write([]byte{r.Refusal})
			c.tlsRefused = true
			h.Bytes = append(h.Bytes[:h.requestStart], h.Bytes[at:]...)
			at = h.requestStart
		}
		h.Last, h.requestStart = h.requestStart, at
		c.endAtBegin(at)
	}
	return nil
}

// forward returns what to forward of the held bytes now. If the client has left and no gate is set, that is everything.
func (c *connection) forward(clientLeft bool) (out []byte, last bool) {
	h, gated, limit := &c.held, c.proxy.gate != nil, maxHeld
	if gated {
		limit = maxGated
	}
	incomplete := c.conversation != nil && c.conversation.Status().InRequest
	switch {
	case gated && (c.clientEnded || c.serverEnded):
		c.finished = true
		return c.unlock(), true
	case gated && !incomplete && c.protocol.IsGoodbye(h.Bytes[h.Last:]) && h.executesAfter == 0:
		c.finished = true
		c.endGated(false)
		return append(c.unlock(), h.Bytes...), true
	case c.counted: // these bytes join the request that waits for its reply
		return c.release()
	case incomplete && !clientLeft && len(h.Bytes) < limit:
		return nil, false
	case h.executesAfter > 0 || incomplete && !clientLeft:
		c.countRequest()
	case gated && len(h.prepared) > 0:
		h.SQL, h.Prepares = h.prepared, true
		h.name, h.executesAfter = "prepare: "+c.protocol.FirstWord(h.SQL[0].Text), len(h.Bytes)
	default: // a handshake, a ping or the like. Some drivers prepare each statement anew, so a black hole never sees another request.
		c.unhit = len(h.prepared) > 0
		return c.release()
	}
	c.counted, c.served, c.unhit = true, true, true
	c.breakNetwork()
	if gated {
		c.arrive()
		return nil, false
	}
	return c.release()
}

// release gives up the held bytes. It returns what the server gets, and whether the client's requests end with it.
func (c *connection) release() (out []byte, last bool) {
	out, last = c.breakRequest(c.held.Bytes, c.conversation != nil && c.conversation.Status().InRequest)
	c.held, c.finished = batch{}, last
	if !last {
		return out, false
	}
	c.endGated(false)
	if c.fault.state.Kind == HalfRequest { // nothing can follow half a message
		return append(c.unlock(), out...), true
	}
	return append(out, c.unlock()...), true
}

// countRequest counts the request whose first bytes are held. It attaches the fault that is armed at this request.
func (c *connection) countRequest() {
	p, b := c.proxy, &c.held
	p.requests++
	if b.commands > 1 {
		p.cuts += max(1, len(b.cuts)-1)
	}
	if b.executesAfter == 0 {
		b.executesAfter, b.name = len(b.Bytes), cmp.Or(b.partialName, "a large request")
	}
	c.attachPostponed()
	if a := p.armed; a != nil && a.target == p.requests {
		c.attach(a)
	}
}

// attach aims a fault at the held request.
func (c *connection) attach(a *ArmedFault) {
	c.fault = a
	s := &a.state
	s.Reached, s.Request, s.Connection = true, c.held.title(), c.number
	s.Backend, s.Protocol = c.conversation.Status().Backend, c.protocol
}
