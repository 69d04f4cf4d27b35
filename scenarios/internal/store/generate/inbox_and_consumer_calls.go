package generate

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// deliver makes the call with which an inbox or a consumer handles a message.
func (d *planDrawer) deliver(w, k int, f plan.Fault) {
	s := &d.keys[k]
	step := plan.Step{Worker: w, Verb: d.OneCall, Key: k + 1, Fault: f, Request: d.whichRequest(f)}
	number := 1 + len(d.p.Steps)
	if d.OneCall == model.Deliver {
		number = k + len(d.p.Zones) // the effect belongs to the message, so it is the same at every delivery
	}
	step.Effect = plan.AmountAt(number)
	d.add(step)
	if s.state == model.Absent {
		s.state, s.holder, s.updated, s.end = model.Done, w, d.clockOf(w), d.clockOf(w)
	}
}

// breakDelivery interrupts the handling of a message, and delivers the message again at once or later. It prefers a new
// message, because only its effect can get lost or happen twice.
func (d *planDrawer) breakDelivery(w, k int) {
	for i := range d.keys {
		if d.keys[i].state == model.Absent {
			k = i
			break
		}
	}
	fault := d.anyReplyFault()
	if !d.HasServer && d.OneCall == model.Deliver && d.bool.Draw(d.t, "") {
		fault = plan.CrashWithin
	}
	d.deliver(w, k, fault)
	if d.bool.Draw(d.t, "") {
		d.advance([...]time.Duration{d.Contract.Redelivery, d.ShortWhile()}[d.intn(2)])
	}
	d.deliver(d.anyWorker(), k, plan.NoFault)
}

// batch delivers a few messages in one call, some of them twice. At most one fault breaks the call.
func (d *planDrawer) batch(w, k int) {
	if !d.Batches {
		return
	}
	d.batches++
	fault := plan.NoFault
	if d.bool.Draw(d.t, "") {
		fault = d.anyReplyFault()
	}
	for range 2 + d.intn(3) {
		d.deliver(w, k, plan.NoFault)
		s := &d.p.Steps[len(d.p.Steps)-1]
		if s.Batch = d.batches; fault != plan.NoFault {
			s.Fault, s.Request = fault, d.whichRequest(fault)
			fault = plan.NoFault
		}
		k = d.intn(len(d.keys))
	}
}
