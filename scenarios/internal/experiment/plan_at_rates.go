package experiment

import (
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// The broker's settings. Its times are short, because some stores need real time to pass.
const (
	workers    = 4
	tick       = time.Millisecond
	ackTimeout = 2 * tick
	lease      = time.Hour // no lease has to end, because workers crash before they claim a message
)

// planAtRates draws the plan of a row: which deliveries crash, and which acknowledgements are lost. It does not use rapid,
// which prefers small numbers and has no rates.
func planAtRates(p target.Profile, s rowSettings, seed uint64, number, messages int) (*plan.Plan, error) {
	keys := generate.OrdinaryKeys(p.Contract, messages)
	if keys == nil {
		return nil, errors.New("the delivery experiment: Contract.AcceptsKey refuses some of its message ids; with fewer messages (EFFECTONCE_MESSAGES) they are shorter")
	}
	drawn := &plan.Plan{Tier: plan.Chaos, Zones: make([]int, workers), Keys: keys, Chaos: &plan.ChaosSettings{
		Class: plan.ClassAtRates, EffectModes: slices.Repeat([]plan.EffectMode{s.mode}, messages),
		Lease: lease, AckTimeout: ackTimeout, Tick: tick,
	}}
	deliveries, longest := 0, 0
	for k := 1; k <= messages; k++ {
		n := drawDeliveries(drawn, s, chances{seed, s, k}, k)
		deliveries, longest = deliveries+n, max(longest, n)
	}
	// In every round either all workers are busy, or every ready message is delivered. So after deliveries/workers rounds,
	// the only thing left to wait for is the message with the most redeliveries.
	drawn.Chaos.Rounds = deliveries/workers + 1 + longest*(1+int(ackTimeout/tick))
	generate.InsertPlanNumber(drawn, number)
	return drawn, nil
}

// drawDeliveries draws the faults of a message until an acknowledgement arrives. It returns the number of deliveries.
func drawDeliveries(p *plan.Plan, s rowSettings, c chances, key int) int {
	beforeEffect := plan.BeforeBegin // not later, because a crashed worker's claim would last for an hour
	if !s.mode.HasStore() {
		beforeEffect = plan.BeforeEffect
	}
	acks := 0 // sent so far
	for n := 1; ; n++ {
		crashes := c.crashes(n)
		if crashes {
			p.Steps = append(p.Steps, plan.Step{Verb: plan.DeliveryFaultStep, Key: key, Delivery: n, Fault: plan.Crash, Point: beforeEffect})
		}
		if crashes && s.mode != plan.AtMostOnce {
			continue // the worker crashed before its acknowledgement
		}
		if acks++; !c.losesAck(acks) {
			return n
		}
		p.Steps = append(p.Steps, plan.Step{Verb: plan.DeliveryFaultStep, Key: key, Delivery: n, Fault: plan.AckLost})
	}
}

// chances draws the faults of one message. Rows with the same rates get the same faults.
type chances struct {
	seed uint64
	row  rowSettings
	key  int
}

func (c chances) crashes(delivery int) bool { return c.draw(rateOfCrashes, "crash", delivery) }

// losesAck reports whether the n-th acknowledgement of the message is lost.
func (c chances) losesAck(n int) bool {
	if n > 1 && c.row.table != independent {
		return false
	}
	return c.draw(c.row.ackLoss, "ack-lost", n)
}

func (c chances) draw(rate float64, fault string, n int) bool {
	if c.row.table == independent {
		fault += " independently"
	}
	x := generate.DeriveSeed(c.seed, fault+" "+percent(c.row.ackLoss), c.key*maxDeliveries+n)
	return float64(x>>11)/(1<<53) < rate // the upper 53 bits fill a float64
}

// maxDeliveries is more than any message ever has: at these rates, even fifty deliveries are out of reach.
const maxDeliveries = 1 << 10
