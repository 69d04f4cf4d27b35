package handlertest

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// coverage collects what a pass does not prove.
type coverage struct {
	guessed          atomic.Int64 // plans in which a timer decided that a worker waits
	crashed          atomic.Bool  // the server
	retriesConflicts atomic.Bool

	lock   sync.Mutex
	gaps   []string
	faults map[plan.Fault]reach
}

// reach is how far a fault has come at best.
type reach int

const (
	planned reach = iota + 1
	hidden        // by a retry
	met
)

func (c *coverage) notChecked(gap string) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if !slices.Contains(c.gaps, gap) {
		c.gaps = append(c.gaps, gap)
	}
}

func (c *coverage) noteFault(f plan.Fault, fired, retried bool) {
	r := met
	if !fired {
		r = planned
	} else if retried {
		r = hidden
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	c.faults[f] = max(c.faults[f], r)
}

// describe adds to a report what the test has measured, and what it has left out.
func (s *suite) describe(r *checker.Report) {
	if s.oracle != nil {
		r.Facts, r.Observed = append(r.Facts, checker.ResultsWatched), append(r.Observed, s.oracle.Claim())
	}
	r.Observed = append(r.Observed, s.measured...)
	if !s.ages() && s.Upstream != "" {
		r.Observed = append(r.Observed, "leases ended in real time, because "+s.whyNotAged)
	}
	if s.whyNotReused != "" {
		r.Observed = append(r.Observed, "each worker got new Postgres backends, which is slower, because "+s.whyNotReused)
	}
	if n := s.guessed.Load(); n > 0 {
		r.Observed = append(r.Observed, fmt.Sprintf("plans in which a timer decided that a worker waits, because no server reported a lock: %d", n))
	}
	c := s.config
	for _, gap := range []struct {
		is   bool
		text string
	}{
		{s.Upstream == "", "the handler runs in the test process without a server, so no request was lost"},
		{s.Upstream != "" && !s.crashed.Load(), "a crash of the server, because the test has no private server to itself"},
		{s.sharesLock, "races between processes, and a panic, because all workers seem to share a lock in the test process; create it in the function that opens the handler"},
		{s.faults[plan.Panic] == planned && !s.sharesLock, "a panic in the effect, because the handler's goroutine does not call the kit there"},
		{s.faults[plan.ReplyLost] == hidden, "an error for a lost reply, because the driver sent each request again"},
		{s.faults[plan.EffectRequestLost] == planned, "what happens when " + instance.Tell(plan.EffectRequestLost) + ", because no delivery came to it"},
		{!c.RecoversPanics, "a caller that recovers from panics (option RecoversPanics)"},
		{!c.SharedHandler, "deliveries at once through one handler and one pool (option SharedHandler)"},
		{c.RedeliveryWindow == 0, "that a message is remembered for as long as the broker repeats it (option RedeliveryWindow)"},
		{c.RedeliveryWindow > s.longestPause && !s.ages(), "the RedeliveryWindow, because the data cannot be aged"},
		{!c.RenewsClaims && !s.claimless, "that a heartbeat keeps the claim during slow work (option RenewsClaims)"},
		{!c.ResendsEvents, "an event that comes again under a new id (option ResendsEvents)"},
		{c.DeferredWork > 0, "faults in the deferred work itself; test the job's function as a handler"},
		{s.ages() && !s.agesLive || !s.ages() && !s.claimless && s.Upstream != "", "a lease that ends inside an enumerated schedule; scenes and drawn plans let it end in real time"},
	} {
		if gap.is {
			r.Gaps = append(r.Gaps, gap.text)
		}
	}
	r.Gaps = append(r.Gaps, s.gaps...)
}
