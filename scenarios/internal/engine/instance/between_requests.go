package instance

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The proxy sees no moment between two requests. The clients that the kit opens add two such stops: one when they have read a reply,
// and one before they look at the context of the next request. Each exists only while a fault waits for it.

// postponed is a fault that waits for a later stop of a call.
type postponed struct {
	from   *Stop
	decide func(*Stop) plan.Fault
}

// watched has the open connections of [Watch], by their [ports].
var watched sync.Map

// connection returns nil if the request has not come over a connection of [Watch].
func (s *Stop) connection() *connection {
	client, proxy := s.Request.Ports()
	found, _ := watched.Load(ports{client, proxy})
	c, _ := found.(*connection)
	return c
}

// AfterReply adds a stop at which the client has read the reply to this request. decide stands in for [Script.Decide] there.
// It does nothing without Stop.IsOnKitsClient.
func (s *Stop) AfterReply(decide func(*Stop) plan.Fault) {
	if c := s.connection(); c != nil {
		c.postponed.Store(&postponed{s, decide})
	}
}

// AtNextStop lets decide choose the fault of the call's next stop. If the client calls [BeforeRequest], that stop lies before the
// next request.
func (s *Stop) AtNextStop(decide func(*Stop) plan.Fault) {
	s.Call.Instance.host.postponed.Store(&postponed{s, decide})
}

// postponedFault returns the fault that has waited for this stop.
func (s *Stop) postponedFault() plan.Fault {
	h := s.Call.Instance.host
	p := h.postponed.Load()
	if p == nil || p.from == s || p.from.Call != s.Call {
		return plan.NoFault
	}
	if !h.postponed.CompareAndSwap(p, nil) {
		return plan.NoFault
	}
	return p.decide(s)
}

// dropPostponed is for a call that has returned. A later plan may use its connections.
func (c *Call) dropPostponed() {
	h := c.Instance.host
	if p := h.postponed.Load(); p != nil && p.from.Call == c {
		h.postponed.CompareAndSwap(p, nil)
	}
}

// BeforeRequest is for a hook that runs before a client looks at the context of a request. alive is the worker's Env.Alive.
func BeforeRequest(alive, request context.Context) {
	h := hostOfRequest(alive, request)
	if h == nil {
		return
	}
	h.request.Store(&request)
	h.hidesTimeout.Store(false)
	p := h.postponed.Load()
	if p == nil || p.from.isUnanswered() {
		return
	}
	if h.postponed.CompareAndSwap(p, nil) {
		_ = p.from.Call.At(alive, &Stop{decide: p.decide}) // after a crash, the request fails by itself
	}
}

func (s *Stop) isUnanswered() bool {
	i := s.Call.Instance
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.requests[s.Request] != nil
}

// Watch returns the function with which a client of the kit dials. alive is the worker's Env.Alive. The connections make the stop
// of [Stop.AfterReply], and note their callers if the run asks for that.
func Watch(alive context.Context, dial callsite.Dial) callsite.Dial {
	dial = callsite.Of(alive).Watch(dial)
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		dialled, err := dial(ctx, network, addr)
		plain, isPlain := dialled.(socket)
		if !isPlain || plain.LocalAddr().Network() != "tcp" {
			return dialled, err
		}
		c := &connection{socket: plain}
		c.ports = ports{plain.LocalAddr().(*net.TCPAddr).Port, plain.RemoteAddr().(*net.TCPAddr).Port}
		watched.Store(c.ports, c)
		return c, nil
	}
}

// socket has SyscallConn, because drivers use it to check whether a connection is alive.
type socket interface {
	net.Conn
	syscall.Conn
}

type ports struct{ client, proxy int }

type connection struct {
	socket
	ports     ports
	postponed atomic.Pointer[postponed]
	timedOut  atomic.Pointer[Stop]
}

// Read stops once it has a whole reply. The proxy ends a request before it forwards the last bytes of its reply.
func (c *connection) Read(b []byte) (int, error) {
	n, err := c.socket.Read(b)
	if s := c.timedOut.Load(); s != nil && err != nil {
		return n, c.timeoutError(s)
	}
	p := c.postponed.Load()
	if n == 0 || p == nil || p.from.isUnanswered() {
		return n, err
	}
	if c.postponed.CompareAndSwap(p, nil) && !p.from.Call.IsOver() {
		_ = p.from.Call.At(context.Background(), &Stop{Follows: p.from, decide: p.decide})
	}
	return n, err
}

func (c *connection) Close() error {
	watched.CompareAndDelete(c.ports, c)
	return c.socket.Close()
}
