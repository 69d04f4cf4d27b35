package proxy

import "slices"

// Sessions returns [Request.Session] of every Postgres and MySQL session that the server has not ended, in ascending order.
func (p *Proxy) Sessions() (ids []uint32) {
	p.eachSession(func(c *connection) {
		if id := c.conversation.Status().Session; id != 0 {
			ids = append(ids, id)
		}
	})
	slices.Sort(ids)
	return ids
}

// InTransaction reports whether a session has an unfinished transaction, even if its client is gone. A statement that
// the server is executing counts as a transaction. On Redis, MULTI begins one.
func (p *Proxy) InTransaction() bool { return p.inTransaction(true) }

// InSQLTransaction is [Proxy.InTransaction] without Redis, where a worker may wait in a blocking command all the time.
func (p *Proxy) InSQLTransaction() bool { return p.inTransaction(false) }

func (p *Proxy) inTransaction(withRedis bool) (open bool) {
	p.eachSession(func(c *connection) {
		if c.protocol == Redis && !withRedis {
			return
		}
		if !open {
			open = c.inTransaction()
		}
	})
	return open
}

// inTransaction is [Proxy.InTransaction] for one session. The caller holds p.mu.
func (c *connection) inTransaction() bool {
	if r := c.gated; r != nil && !r.decided { // the server has not got the request that waits at the gate
		return r.InTransaction
	}
	return c.counted || c.conversation.Status().InTransaction
}

// Ending returns the number of connections whose client is gone, and whose session may still hold locks. A session
// that waits for a lock ends only after it got the lock. On MySQL the number is exact only while a gate is set.
func (p *Proxy) Ending() (n int) {
	p.eachSession(func(c *connection) {
		if c.clientEnded || c.finished {
			n++
		}
	})
	return n
}

func (p *Proxy) eachSession(visit func(*connection)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.connections {
		if c.conversation != nil && !c.serverEnded {
			visit(c)
		}
	}
}

// unlock returns the last command for a session behind a gate, if its server needs one to make Ending exact. The caller
// holds p.mu.
func (c *connection) unlock() []byte {
	if c.proxy.gate == nil || c.conversation == nil {
		return nil
	}
	if s := c.conversation.Status(); s.InRequest || !c.served {
		return nil
	}
	command := c.protocol.Unlock()
	c.unlocking = command != nil
	return command
}
