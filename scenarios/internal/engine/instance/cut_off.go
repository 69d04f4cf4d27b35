package instance

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// This file is a shortcut for the crash of a web process beside a job worker. The web process only loses each request from then on,
// which is all that a server can see of its crash. The job worker goes on, so neither has to start again.

// mayCutOff reports whether the loss of a request frees all that a crash would free.
func (s *Stop) mayCutOff() bool {
	c := s.Call
	if s.Origin != NotPortless || c.script.SparesJobs == nil || !c.script.SparesJobs() {
		return false
	}
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	if slices.ContainsFunc(c.Instance.calls, func(other *Call) bool { return other != c && other.script.Background == nil }) {
		return false // a crash has to end the other call, too
	}
	inTransaction := map[int]bool{}
	for _, before := range c.trace {
		if statement.IsSessionLock(before.Request.Text) {
			return false
		}
		inTransaction[before.Request.Connection] = before.Reply.InTransaction
	}
	for connection, open := range inTransaction {
		if open && connection != s.Request.Connection {
			return false
		}
	}
	isAnother := func(other *Stop) bool { return other != s }
	return len(c.parked) == 0 && !slices.ContainsFunc(c.sent, isAnother)
}

// cutOff cuts the web process off. It returns what the proxy has to do with the request.
func (s *Stop) cutOff() proxy.Kind {
	s.Call.isCutOff.Store(true)
	s.Call.Instance.cutOff.Store(s.Call)
	return proxy.RequestLost
}

// IsCutOff reports whether the web process stands for a crashed one.
func (i *Instance) IsCutOff() bool { return i.cutOff.Load() != nil }

// Rejoin lets a web process that was cut off reach its servers again, once it has answered. It reports false if that takes longer. The
// process remembers its message, so only another plan may use it.
func (i *Instance) Rejoin(ctx context.Context, within time.Duration) bool {
	select {
	case <-i.cutOff.Load().done:
		i.cutOff.Store(nil)
		return true
	case <-time.After(within):
	case <-ctx.Done():
	}
	return false
}

func (c *Call) isDead() bool { return c.Instance.IsDead() || c.isCutOff.Load() }
