package proxy

import "time"

// failRequest returns what makes the server raise the error of the fault, or nil if the held request cannot fail. The
// caller holds p.mu.
func (c *connection) failRequest(now time.Time) []byte {
	a := c.fault
	if c.held.onlyBegins { // a BEGIN cannot fail, so the next request gets the error
		c.postponed = a
		return nil
	}
	failure := c.conversation.Fail(c.held.Batch, a.failAt, a.state.Kind == Conflict)
	if failure.Bytes == nil {
		return nil
	}
	a.fire(now)
	if failure.Executes {
		a.forwardPart()
	}
	return failure.Bytes
}

// forwardPart notes that the server runs other statements of a request with an error. The caller holds p.mu.
func (a *ArmedFault) forwardPart() {
	a.state.Forwarded = ForwardedPart
	a.state.ForwardedAt = a.state.FiredAt
}

// missError notes that a real error came first, so that the request ended as it would have without the fault. The
// caller holds p.mu.
func (a *ArmedFault) missError() {
	a.state.Forwarded = ForwardedAll
	a.state.ForwardedAt = a.state.FiredAt
	a.state.Fired = false
	a.state.FiredAt = time.Time{}
}

// attachPostponed aims the error that a BEGIN has passed on at the held request. The caller holds p.mu.
func (c *connection) attachPostponed() {
	a := c.postponed
	c.postponed = nil
	if a != nil && !a.disarmed {
		a.state = State{Kind: a.state.Kind}
		c.attach(a)
	}
}
