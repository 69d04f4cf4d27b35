package generate

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// steppedPlan draws a plan that runs one operation at a time. One plan in eight has many messages.
func (d *planDrawer) steppedPlan() *plan.Plan {
	d.p = &plan.Plan{Tier: plan.Stepped}
	d.p.Zones = make([]int, 2+d.intn(3))
	if d.bool.Draw(d.t, "") {
		for w := range d.p.Zones {
			d.p.Zones[w] = [...]int{0, -5 * 3600, 14 * 3600}[d.intn(3)]
		}
	}
	d.skew = make([]time.Duration, len(d.p.Zones))
	manyMessages := d.oneIn(8)
	if manyMessages {
		d.p.Keys = d.drawManyKeys()
	} else {
		d.p.Keys = d.drawKeys()
	}
	d.startAtSpecialDate()
	for range d.p.Keys {
		d.keys = append(d.keys, d.newEstimate())
	}
	length := 16 + d.intn(36)
	d.p.Steps = slices.Grow(d.p.Steps, length+4)
	if manyMessages {
		d.claimManyMessages()
		length = len(d.p.Steps) + d.intn(16)
	}
	for len(d.p.Steps) < length {
		s, worker := d.sequences.Draw(d.t, ""), d.anyWorker()
		s.add(d, worker, d.chooseKey(s, d.intn(len(d.keys))))
	}
	d.claimEveryMessage()
	return d.p
}

// claimManyMessages claims every message and completes about half of them. Then their window may pass.
func (d *planDrawer) claimManyMessages() {
	for k := range d.keys {
		w := d.anyWorker()
		d.begin(w, k, plan.NoFault)
		if d.bool.Draw(d.t, "") {
			d.finish(w, k, plan.NoFault)
		}
	}
	if d.bool.Draw(d.t, "") {
		d.clockTo(d.keys[0].updated + d.Contract.Window)
		d.pruneAt(1, d.now-d.Contract.Window)
	}
}

// claimEveryMessage ends the plan. The answers show the state in which the plan left each record.
func (d *planDrawer) claimEveryMessage() {
	for k := range d.keys {
		if d.OneCall != "" {
			d.deliver(1, k, plan.NoFault)
			continue
		}
		d.add(plan.Step{Worker: 1, Verb: model.Begin, Key: k + 1, Lease: d.drawLease()})
	}
}
