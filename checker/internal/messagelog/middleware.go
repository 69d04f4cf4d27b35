package messagelog

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// A middleware saves the response after the endpoint has had its effect. No status prevents a repeat if that save fails, because
// a client repeats a request whose response it has missed. So unlike for other handlers, an acknowledgement does not matter.

// couldNotSave reports whether a right middleware would have lacked the record of the first effect, too.
func (m *Message) couldNotSave(r Repeat, lease time.Duration) bool {
	a, b := m.Deliveries[r.First.Of], m.Deliveries[r.Second.Of]
	switch {
	case a == b:
		return false
	case a.MayHaveFailedToConnect(), a.metFaultInSave(r):
		return true
	case b.Begun < a.Returned: // the first request was still at work, or had crashed
		crash, hasCrashed := a.Last(deliverylog.WorkerCrashed)
		crashedAtWork := hasCrashed && crash.At <= min(a.Returned, r.Second.At)
		return crashedAtWork || m.LostClaim(a, r.Second.At, lease) || m.LostClaim(b, r.First.At, lease)
	}
	// A store may refuse a save that comes after the lease. In memory, the log shows no request at all.
	last, usesServer := a.Last(deliverylog.Statement)
	hasTriedToSave := !usesServer || last.At >= r.First.At
	return hasTriedToSave && m.LostClaim(a, r.Second.At, lease)
}

// metFaultInSave reports whether the store has failed a request between the two effects, and no retry has made up for it. A read
// counts only if it is about the record.
func (d *Delivery) metFaultInSave(r Repeat) bool {
	var beforeEffect []Step
	var hit Step
	for _, e := range d.Events {
		switch {
		case e.What == deliverylog.Statement && e.At < r.First.At:
			beforeEffect = append(beforeEffect, Step{Event: e})
		case e.What == deliverylog.Statement:
			hit = Step{Event: e}
			hit.Detail = hit.Request() + " → " + model.NoReply // whatever has become of it
		case slices.Contains([]deliverylog.Step{deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError}, e.What):
			isOfSave := hit.MayWrite() || hit.ControlsTransaction() || hit.TouchesAny(beforeEffect)
			if isOfSave && e.At <= r.Second.At && d.brokenBetween(e.At, e.At) {
				return true
			}
		}
	}
	return false
}
