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
	workers := 3 + d.intn(2)
	if class.OfServer() {
		messages = max(messages+4, d.takenInTwoRounds(workers)+1) // a fault that begins in round 2 may only bite in round 3
	}
	d.p = &plan.Plan{Tier: plan.Chaos, Zones: make([]int, workers), Keys: OrdinaryKeys(d.Contract, messages)}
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

// takenInTwoRounds is how many messages the workers can settle in the first two rounds.
func (d *planDrawer) takenInTwoRounds(workers int) int {
	if d.Batches {
		return workers * (1 + plan.MostPolled)
	}
	return workers * 2
}
