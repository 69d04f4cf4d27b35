package redisttl

import (
	"maps"
	"sync"
	"time"
)

// claims remembers the token of each claim that was made through a Store, by key. Complete needs it, because the caller
// does not pass a token.
type claims struct {
	mu      sync.Mutex
	held    map[string]held
	sweepAt int
}

// held is one claim. Its times come from this process's clock. They only decide which of two claims of a key is the
// later one, and when a claim can be forgotten.
type held struct {
	token        string
	began, until time.Time
}

const (
	minSweep = 1024      // number of remembered claims below which there is no clean-up
	grace    = time.Hour // kept for so long after the lease, because the server's clock may be behind
)

// remember stores the token of a claim, unless a later claim is stored. began is when Begin was called.
func (c *claims) remember(key, token string, began time.Time, lease time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if began.Before(c.held[key].began) {
		return
	}
	c.held[key] = held{token, began, began.Add(lease).Add(grace)}
	if len(c.held) < max(c.sweepAt, minSweep) {
		return
	}
	maps.DeleteFunc(c.held, func(_ string, h held) bool { return h.until.Before(began) })
	c.sweepAt = 2 * len(c.held)
}

// extend remembers a claim for another lease from now.
func (c *claims) extend(key, token string, now time.Time, lease time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h := c.held[key]; h.token == token {
		if until := now.Add(lease).Add(grace); h.until.Before(until) {
			h.until = until
			c.held[key] = h
		}
	}
}

// token returns the token of the remembered claim, or "" if there is none.
func (c *claims) token(key string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held[key].token
}

// forget removes a claim that has ended, unless a later claim has replaced it.
func (c *claims) forget(key, token string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held[key].token == token {
		delete(c.held, key)
	}
}
