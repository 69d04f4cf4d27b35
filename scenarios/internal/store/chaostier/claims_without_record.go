package chaostier

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// If Begin returns no record, a refusal does not tell whether the message is DONE or another worker has it. The loop then
// tries again later. Once every claim of a crashed worker is over, the loop knows which messages are claimed.

// claimsAreOver notes that no claim of a crashed worker is left. Real time cannot jump, so there each claim ends with its lease.
func (c *chaosRun) claimsAreOver() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.knowsClaims = true
	if !c.run.Clock.RealTime || c.run.Sandbox.Target.Contract.NoLease {
		clear(c.claimedUntil)
	}
}

// setClaimed notes whether a worker may hold a message from now on. A call may fail on a dead connection long after the last fault,
// when claimsAreOver has run already. So the note expires by itself, after the lease. If the store's claims never end, the
// broker gives the message up then.
func (c *chaosRun) setClaimed(key int, claimed bool) {
	var until time.Duration
	now := c.run.Now()
	if c.run.Clock.RealTime { // slow calls leave the plan's time behind, and it catches up without a wait
		now = max(now, c.run.Clock.Elapsed())
	}
	contract := c.run.Sandbox.Target.Contract.WithDefaults()
	if claimed {
		until = now + 2*c.settings.Lease + contract.ClockError + contract.Precision
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claimedUntil[key] = until
}

// mustBeDone reports whether a refused message is DONE because no worker held it when the call began.
func (c *chaosRun) mustBeDone(key int, asked time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.knowsClaims && asked >= c.claimedUntil[key]
}

// farthestAhead bounds how far a worker's clock was ahead when it made a claim.
func (c *chaosRun) farthestAhead() (ahead time.Duration) {
	for _, s := range c.run.Plan.Steps {
		if s.Fault == plan.ClockSkewed || s.Fault == plan.ClockJumped {
			ahead += s.By.Abs()
		}
	}
	return ahead
}
