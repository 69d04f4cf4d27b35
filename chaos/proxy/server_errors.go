package proxy

import "github.com/effectonce/effectonce/chaos/internal/wire"

// failRequest returns the bytes to send in place of the held request, so that the server answers with the error of the fault. It
// returns nil if the request goes on as it is: it cannot fail, or the fault waits for the next request. The caller holds p.mu.
func (c *connection) failRequest() []byte {
	a := c.fault
	if c.held.onlyBegins { // a BEGIN cannot fail, so the next request gets the error
		c.postponed = a
		return nil
	}
	raised := map[Kind]wire.Error{Conflict: wire.Conflict, StatementTimeout: wire.Timeout}[a.state.Kind]
	failure := c.conversation.Fail(c.held.Batch, a.failAt, raised)
	if failure.Bytes == nil {
		return nil
	}
	a.fire()
	if failure.Executes {
		a.forwardPart()
	}
	return failure.Bytes
}

// forwardPart is for a request with several statements. It notes that the server runs some of them, although one gets the error.
// The caller holds p.mu.
func (a *ArmedFault) forwardPart() {
	a.state.Forwarded = ForwardedPart
}

// missError notes that a real error came first, so that the request ended as it would have without the fault. The
// caller holds p.mu.
func (a *ArmedFault) missError() {
	a.state.Forwarded = ForwardedAll
	a.state.Fired = false
}

// attachPostponed is for a fault that met a lone BEGIN, which cannot fail. It aims that fault at the request that is held now. The
// caller holds p.mu.
func (c *connection) attachPostponed() {
	a := c.postponed
	c.postponed = nil
	if a != nil && !a.disarmed {
		a.state = State{Kind: a.state.Kind}
		c.attach(a)
	}
}
