package config

import (
	"cmp"
	"time"
)

// LoopDemands are what a team demands of its consume loop beyond the default.
type LoopDemands struct {
	Recovery time.Duration // 0: the default
	Outlasts time.Duration // the longest slow commit or broker outage that a relay must survive; 0: the test declares none

	SkipsPoison, SkipsUndecodable, StopsCleanly bool
}

// defaultRecovery is longer than the 30 s after which many clients give up a request.
const defaultRecovery = 40 * time.Second

// SetRecovery sets [LoopDemands].Recovery.
func (c *Config) SetRecovery(d time.Duration) { c.SetTime("RecoversWithin", d, &c.Loop.Recovery) }

// Recovery is how long a consume loop may be silent while a message waits. By default it outlasts the claim of a crashed consumer.
func (c *Config) Recovery() time.Duration {
	return cmp.Or(c.Loop.Recovery, max(defaultRecovery, 2*c.Lease))
}

// RecoveryWithoutLease is [Config.Recovery] for code whose leases the kit ends by ageing the data. Its default ignores the lease.
func (c *Config) RecoveryWithoutLease() time.Duration {
	return cmp.Or(c.Loop.Recovery, defaultRecovery)
}
