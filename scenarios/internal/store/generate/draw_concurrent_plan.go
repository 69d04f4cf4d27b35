package generate

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// concurrentPlan draws rounds in which all workers call at once. There are at most two messages, so that calls collide.
func (d *planDrawer) concurrentPlan() *plan.Plan {
	d.p = &plan.Plan{Tier: plan.Concurrent, Zones: make([]int, 3+d.intn(2))}
	d.skew = make([]time.Duration, len(d.p.Zones))
	keys := d.drawKeys()
	d.p.Keys = keys[:min(len(keys), 2)]
	for range d.p.Keys {
		d.keys = append(d.keys, d.newEstimate())
	}
	for range 3 + d.intn(5) {
		d.round(d.intn(len(d.keys)))
	}
	return d.p
}

// round may move the clocks first, for example to the end of the lease. Then every worker makes one to three calls, most
// of them on the same message.
func (d *planDrawer) round(common int) {
	s := &d.keys[common]
	switch d.intn(5) {
	case 0, 1:
		d.clockTo(s.end)
	case 2:
		d.clockTo(s.updated + d.Contract.Window)
	case 3:
		d.advance(d.ShortWhile())
	}
	if d.oneIn(8) {
		d.add(plan.Step{Worker: d.anyWorker(), Verb: plan.CrashStep})
	}
	for range 1 + d.intn(3) {
		for w := 1; w <= len(d.p.Zones); w++ {
			k := common
			if d.oneIn(6) {
				k = d.intn(len(d.keys))
			}
			d.concurrentCall(w, k)
		}
	}
}

// concurrentCall makes one call of a worker in a round.
func (d *planDrawer) concurrentCall(w, k int) {
	s := &d.keys[k]
	if d.OneCall != "" {
		d.concurrentDelivery(w, k)
		return
	}
	switch d.intn(12) {
	case 0, 1, 2, 3:
		d.begin(w, k, d.sometimesUnseen())
	case 4, 5, 6:
		d.complete(w, k, plan.Latest, d.sometimesUnseen())
		if s.state == model.Processing && s.holder == w {
			s.state, s.updated = model.Done, d.clockOf(w)
		}
	case 7:
		d.pruneAt(w, d.now-d.Contract.Window)
	case 8:
		d.pruneAt(w, d.now)
	case 9:
		d.presentStaleClaim(k)
	case 10:
		d.begin(w, k, d.anyReplyFault())
	case 11:
		if d.LooksUp {
			d.add(plan.Step{Worker: w, Verb: model.Lookup, Key: k + 1})
		}
	}
}

// concurrentDelivery makes one call of an inbox or a consumer in a round.
func (d *planDrawer) concurrentDelivery(w, k int) {
	switch d.intn(8) {
	case 0:
		d.deliver(w, k, d.anyReplyFault())
	case 1:
		d.deliver(w, k, d.sometimesUnseen())
	case 2:
		d.pruneAt(w, d.now-d.Contract.Window)
	case 3:
		d.batch(w, k)
	case 4:
		if d.LooksUp {
			d.add(plan.Step{Worker: w, Verb: model.Lookup, Key: k + 1})
			return
		}
		fallthrough
	default:
		d.deliver(w, k, plan.NoFault)
	}
}
