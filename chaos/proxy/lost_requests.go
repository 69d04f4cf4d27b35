package proxy

// breakRequest returns what the fault leaves of the bytes that would be forwarded now, and whether the client's requests
// end with it. incomplete says that more bytes of the request are to come.
func (c *connection) breakRequest(b []byte, incomplete bool) (out []byte, last bool) {
	a := c.fault
	if a == nil || len(b) == 0 || !c.counted {
		return b, false
	}
	if a.state.Fired && a.state.Kind.raisesError() {
		if c.held.commands > 0 {
			a.forwardPart()
		}
		return b, false
	}
	s := &a.state
	active := !a.disarmed && !s.Fired
	if active && s.Forwarded == ForwardedNothing {
		switch s.Kind {
		case RequestLost:
			a.fire()
			c.counted = false
			return nil, true
		case HalfRequest:
			a.fire()
			s.Forwarded = ForwardedPart
			return b[:max(1, min(c.held.executesAfter, len(b))/2)], true
		case ServerError, Conflict, StatementTimeout:
			if incomplete {
				break
			}
			if failing := c.failRequest(); failing != nil {
				return failing, false
			}
		case BatchCut:
			if end := c.endOfCommand(a.commands); end > 0 {
				a.fire()
				s.Forwarded = ForwardedPart
				return b[:end], true
			}
		}
	}
	if s.Forwarded = ForwardedAll; incomplete {
		s.Forwarded = ForwardedPart
	}
	if active && s.Kind == ConnectionCut && !incomplete {
		a.fire()
		return b, true
	}
	return b, false
}

// endOfCommand returns where the n-th command of a held batch ends. It is zero if nothing comes after that command.
func (c *connection) endOfCommand(n int) int {
	switch {
	case c.held.commands < 2:
		return 0
	case n == 1:
		return c.held.executesAfter
	case n < len(c.held.cuts):
		return c.held.cuts[n-1]
	}
	return 0
}
