package generate

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const (
	minChaosRounds = 7
	// deadAfterWithPoison is the number of deliveries after which a poisoned message becomes a dead letter.
	deadAfterWithPoison = 3
)

// chaosPlan draws the messages, the broker's settings and the faults. The messages take turns in how they have their
// effect.
func (d *planDrawer) chaosPlan(class plan.FaultClass) *plan.Plan {
	modes := d.EffectModes()
	messages := max(len(modes), 4) + d.intn(3)
	if class.OfServer() {
		messages += 4 // enough that some are in flight while the server is broken
	}
	d.p = &plan.Plan{Tier: plan.Chaos, Zones: make([]int, 3+d.intn(2)), Keys: OrdinaryKeys(d.Contract, messages)}
	c := &plan.ChaosSettings{Class: class, Lease: 30 * time.Second, Rounds: minChaosRounds + d.intn(4)}
	if d.ServerClock {
		c.Lease = max(2*d.ShortWhile(), d.Contract.MinLease)
	}
	c.Lease = d.LeaseOr(c.Lease)
	c.Tick = c.Lease / [...]time.Duration{2, 3, 1}[d.intn(3)]
	c.AckTimeout = c.Lease * [...]time.Duration{2, 1, 4}[d.intn(3)] / 2
	if d.oneIn(3) {
		c.Partitions = 1 + d.intn(2)
	}
	d.p.Chaos = c
	first := d.intn(len(modes))
	for k := range d.p.Keys {
		c.EffectModes = append(c.EffectModes, modes[(first+k)%len(modes)])
	}
	d.drawFaults(class)
	return d.p
}
