package target

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Optional is something that a store can be tested without, such as a call or a class of faults.
type Optional struct {
	Name string
	Call model.Kind // empty: the part is no call
	// Without returns a plan that lacks the part; nil: the calls that have it are dropped.
	Without func(*plan.Plan) *plan.Plan
	// InAllChaos says that nearly every plan of the chaos tier has this part.
	InAllChaos bool
	// In reports whether the calls on one message have this part.
	In func(calls []*history.Operation) bool
	// Invariant limits the part to the violations of that invariant by a call of the kind WrongCall; empty: it has all violations.
	Invariant model.InvariantID
	WrongCall model.Kind
}

// LeaveOut reports whether one of the parts has a violation. wrong and shown are the numbers of the call that has violated the
// invariant, and of the last call that the violation needs.
func LeaveOut(parts []Optional, h *history.History, id model.InvariantID, wrong, shown int) bool {
	isAboutOthers := func(part Optional) bool {
		return part.Invariant != "" && (part.Invariant != id || part.WrongCall != h.Operations[wrong-1].Kind)
	}
	return FirstBefore(slices.DeleteFunc(slices.Clone(parts), isAboutOthers), h, shown) != nil
}

// FirstBefore returns the first of the parts that a message has met by the end of the operation with this number, or nil.
func FirstBefore(parts []Optional, h *history.History, number int) *Optional {
	last := &h.Operations[number-1]
	var calls []*history.Operation
	for i := range h.Operations {
		o := &h.Operations[i]
		concernsMessage := o.Key == last.Key || !o.Kind.Keyed()
		if concernsMessage && (last.Return == 0 || o.Call < last.Return) {
			calls = append(calls, o)
		}
	}
	at := slices.IndexFunc(parts, func(part Optional) bool { return part.In(calls) })
	if at < 0 {
		return nil
	}
	return &parts[at]
}
