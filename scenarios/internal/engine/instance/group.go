package instance

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Group is the calls of one plan.
type Group struct {
	// Patience is a guess: a call is [Silent] if it has not come to rest for this time while another one is
	// parked. That happens with a lock in the process, with polling, and with a server that does not tell its locks.
	Patience time.Duration
	// Guessed is how long Settle has waited for silent calls.
	Guessed time.Duration
	// Lost is the time in which the process got no processor while Settle waited.
	Lost time.Duration
	// ExtraWait comes on top of Patience, for the time in which a server neither answers a request nor names a lock.
	// A slow background job gets it, too. NeededExtraWait says that one of them has needed it.
	ExtraWait       time.Duration
	NeededExtraWait bool

	// Blocked has the texts of requests that have waited for a lock, also in earlier plans; nil: none is kept.
	Blocked *sync.Map
	// WaitedInCode says that a call beside a parked one has sent nothing for most of the patience, as behind a mutex.
	WaitedInCode bool

	wake  chan struct{}
	mu    sync.Mutex
	calls []*Call
}

const (
	// DefaultPatience is well above the 100 ms that an undisturbed call can take on a busy machine.
	DefaultPatience = 250 * time.Millisecond
	// lockQueryInterval is how often a server that sends no notice is asked whether a request waits for a lock.
	lockQueryInterval = 3 * time.Millisecond
	// maxEarlyQueries is how often the server is asked at once about a request that has waited before. A notice or a timer would
	// take a millisecond.
	maxEarlyQueries = 2
	// pollInterval is for waits that end soon, such as for a server to close a connection.
	pollInterval = 100 * time.Microsecond
)

// NewGroup returns a group without calls.
func NewGroup() *Group { return &Group{Patience: DefaultPatience, wake: make(chan struct{}, 1)} }

func (g *Group) add(c *Call) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.calls = append(g.calls, c)
}

// Adopt takes over a background call from the group of an earlier plan. The call has no open transaction.
func (g *Group) Adopt(c *Call) {
	c.Instance.mu.Lock()
	c.trace = nil
	c.Instance.mu.Unlock()
	g.add(c)
}

func (g *Group) allCalls() []*Call {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.calls)
}

func (g *Group) changed() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// Settle waits until the calls are at rest: none is [Running], and the servers have released the locks of broken connections.
// It reports false if a call still runs after the limit. One goroutine calls it at a time.
func (g *Group) Settle(ctx context.Context, limit time.Duration) bool {
	waited := timeout.NewStopwatch()
	timer := time.NewTimer(lockQueryInterval)
	defer func() {
		timer.Stop()
		g.Lost += waited.Lost
	}()
	var lastCheck, atServer time.Duration // of waited.Total
	isServerSlow := false
	var lastAtServer time.Duration
	askServer := false
	earlyQueries := 0
	for ; ; waited.Tick(time.Time{}) {
		busy, parked, closing := g.survey()
		awaitsServer := slices.ContainsFunc(busy, (*Call).awaitsServer)
		if awaitsServer {
			lastAtServer = waited.Total
			atServer = min(atServer+waited.Total-lastCheck, g.ExtraWait)
		}
		lastCheck = waited.Total
		patience := g.Patience
		if parked && waited.Total > patience && !isServerSlow {
			// A call that polls spends little of its time at the server, and gets no more. A slow request may have only just
			// left, so one that is still unanswered counts, too.
			isServerSlow = atServer > patience/2 || (awaitsServer && g.ExtraWait > 0)
		}
		if parked && isServerSlow {
			patience += atServer
			g.NeededExtraWait = true
		}
		mayWaitForLock := parked && !closing
		switch {
		case len(busy) == 0 && !closing:
			return true
		case mayWaitForLock && g.areBlocked(ctx, busy, askServer):
			return true
		case parked && waited.Total > patience:
			g.Guessed += waited.Total
			g.WaitedInCode = g.WaitedInCode || lastAtServer < patience/2
			markSilent(busy)
			return true
		case waited.Total > limit || ctx.Err() != nil:
			return len(busy) == 0
		}
		if mayWaitForLock && earlyQueries < maxEarlyQueries && g.mayBeBlocked(busy) {
			askServer = true
			earlyQueries++
			continue
		}
		interval := lockQueryInterval
		if closing && waited.Total < lockQueryInterval {
			interval = pollInterval
		}
		timer.Reset(interval)
		select {
		case <-g.wake:
			askServer = false
		case <-timer.C:
			askServer = true
		}
	}
}

// survey returns the calls that Settle waits for. parked says that some call is parked, and closing that a server still has to
// notice the end of a connection.
func (g *Group) survey() (busy []*Call, parked, closing bool) {
	for _, c := range g.allCalls() {
		state := c.State()
		isAlive := state < Returned
		if isAlive && state != Parked && c.script.Background == nil {
			busy = append(busy, c)
		}
		if !parked && isAlive {
			parked = c.Stop() != nil
		}
		if !closing {
			closing = c.Instance.isClosing()
		}
	}
	return busy, parked, closing
}

func markSilent(calls []*Call) {
	for _, c := range calls {
		c.Instance.mu.Lock()
		c.waits = Silent
		c.Instance.mu.Unlock()
	}
}

// awaitsServer reports whether the call waits for a reply, and the kit knows no reason for a delay.
func (c *Call) awaitsServer() bool {
	s := c.pending(true)
	if s == nil || c.State() == Blocked {
		return false
	}
	return s.Request.Protocol != proxy.UnknownProtocol && !statement.MayBlock(s.Request)
}

// mayBeBlocked reports whether the only busy call has sent a request that has waited before, while another call may hold locks.
func (g *Group) mayBeBlocked(busy []*Call) bool {
	return len(busy) == 1 && g.hasWaited(busy[0].pending(true)) &&
		slices.ContainsFunc(g.allCalls(), func(c *Call) bool { return c != busy[0] && c.Instance.InTransaction() })
}

func (g *Group) hasWaited(s *Stop) (has bool) {
	if g.Blocked != nil && s != nil {
		_, has = g.Blocked.Load(s.Request.Text)
	}
	return has
}

// areBlocked asks the server whether all these calls wait for the other calls of the group. Calls that wait only for each other are
// not at rest, because the server is about to choose a victim. Without ask, it asks only about requests that are known to wait.
func (g *Group) areBlocked(ctx context.Context, busy []*Call, ask bool) bool {
	var stops []*Stop
	for _, c := range busy {
		s := c.pending(ask)
		if s == nil {
			return false
		}
		stops = append(stops, s)
	}
	isWaiter := func(session uint32) bool {
		return slices.ContainsFunc(stops, func(s *Stop) bool { return s.Request.Session == session })
	}
	atRest := false
	for _, s := range stops {
		holders := g.holders(ctx, s)
		if len(holders) == 0 {
			return false
		}
		if slices.ContainsFunc(holders, func(session uint32) bool { return !isWaiter(session) }) {
			atRest = true
		}
	}
	return atRest && !slices.ContainsFunc(stops, func(s *Stop) bool { return !s.markBlocked() })
}

// WaitsForLock asks the server whether the call waits for a lock of its group. It is for loops, which never come to rest.
func (c *Call) WaitsForLock(ctx context.Context) bool {
	s := c.pending(true)
	return s != nil && len(c.group.holders(ctx, s)) > 0 && s.markBlocked()
}

// holders returns the group's sessions for which a request waits. Other locks, such as those of autovacuum, end by themselves.
func (g *Group) holders(ctx context.Context, s *Stop) []uint32 {
	ctx, cancel := context.WithTimeout(ctx, timeout.OfCall)
	defer cancel()
	sessions, err := s.Call.Instance.blockers(ctx, s.Request)
	if err != nil {
		return nil // Patience decides
	}
	const unknown = 0
	return slices.DeleteFunc(sessions, func(session uint32) bool {
		isOwner := func(c *Call) bool { return slices.Contains(c.Instance.Proxy.Sessions(), session) }
		return session != unknown && !slices.ContainsFunc(g.allCalls(), isOwner)
	})
}

// pending returns the request for whose reply the call waits. Without evenUnnoticed, it returns only a request that
// the server has reported as waiting.
func (c *Call) pending(evenUnnoticed bool) *Stop {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	if len(c.sent) > 0 && (evenUnnoticed || c.sent[0].noticed) {
		return c.sent[0]
	}
	return nil
}

// markBlocked notes that the request waits for a lock. It reports false if the reply has come meanwhile.
func (s *Stop) markBlocked() bool {
	c := s.Call
	c.Instance.mu.Lock()
	waits := slices.Contains(c.sent, s)
	wasLogged := s.blocked
	if waits {
		c.waits = Blocked
		s.noticed = true
		s.blocked = true
	}
	c.Instance.mu.Unlock()
	if waits && !wasLogged {
		s.log(deliverylog.WaitsForLock, s.Request.Text)
	}
	if waits && c.group.Blocked != nil {
		c.group.Blocked.Store(s.Request.Text, true)
	}
	return waits
}
