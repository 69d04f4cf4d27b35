package messagelog

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// Trace is a delivery with its steps.
type Trace struct {
	*Delivery
	Steps []Step
}

// Traces lists the deliveries of a message in the order in which they began.
func (m *Message) Traces() (traces []Trace) {
	f := m.Facts
	if f.steps == nil {
		f.steps = map[DeliveryID][]Step{}
		for _, e := range Steps(f.Log) {
			id := DeliveryOfEvent(&e)
			f.steps[id] = append(f.steps[id], e)
		}
	}
	for _, d := range m.InOrder() {
		id := DeliveryID{Message: m.Number, Number: d.Events[0].Delivery}
		traces = append(traces, Trace{d, f.steps[id]})
	}
	return traces
}

// TraceOf returns the trace of a delivery, which must be in the list.
func TraceOf(traces []Trace, d *Delivery) Trace {
	return traces[slices.IndexFunc(traces, func(t Trace) bool { return t.Delivery == d })]
}

// Where returns the steps for which a condition holds, or nil.
func (t Trace) Where(holds func(*Step) bool) (found []Step) {
	for i := range t.Steps {
		if holds(&t.Steps[i]) {
			found = append(found, t.Steps[i])
		}
	}
	return found
}

// Requests returns the delivery's requests to the database, or nil if it sent none.
func (t Trace) Requests() []Step { return t.Where((*Step).IsRequest) }

// Changes returns the requests in [from, until) that have left something in the database, or nil if there are none.
func (t Trace) Changes(from, until time.Duration) []Step {
	return t.Where(func(e *Step) bool { return e.IsChange() && from <= e.At && e.At < until })
}

// StepHitBy returns the request or the effect whose error the code got from a fault. The log has such a fault right after its request.
func (t Trace) StepHitBy(fault deliverylog.Event) Step {
	switch {
	case fault.What == deliverylog.EffectFails:
		return Step{Event: fault}
	case fault.Detail == deliverylog.ProviderUnavailable:
		return Step{}
	case isOneOf(fault.What, deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply), endsContextAtRequest(fault):
		return Last(t.Where(func(e *Step) bool { return e.What == deliverylog.Statement && e.At <= fault.At }))
	}
	return Step{}
}

func endsContextAtRequest(e deliverylog.Event) bool {
	namesRequest := strings.HasPrefix(e.Detail, deliverylog.DuringRequest) || strings.HasPrefix(e.Detail, deliverylog.AfterReply)
	return e.What == deliverylog.ContextEnded && namesRequest
}

// Unlocks reports whether a request deletes a key of Redis that the delivery has set. A script is taken to do so if it follows the
// write of another key.
func (t Trace) Unlocks(e *Step) bool {
	earlier := t.Changes(0, e.At)
	if t.IsJob || e.IsSQL() || !e.TouchesAny(earlier) {
		return false
	}
	previous := Last(earlier)
	followsOtherKey := !previous.IsSQL() && !e.Touches(previous)
	return e.IsDeletion() || (isOneOf(e.Verb(), "EVAL", "EVALSHA") && followsOtherKey)
}

// Last returns the zero step if there is none.
func Last(steps []Step) Step {
	if len(steps) == 0 {
		return Step{}
	}
	return steps[len(steps)-1]
}
