package spec

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// RightAnswers returns the answers that the contract allows for an operation, if its record was in one of these states before.
// There are several if the store may choose. Counts of a Prune depend on all keys, so it has none.
func (r *Rules) RightAnswers(h *history.History, before Possible, e *Event) []history.Answer {
	var all []history.Answer
	for _, s := range before {
		for _, a := range decisions(s, e) {
			if a, ok := r.allowed(h, s, e, a); ok && !slices.Contains(all, a) {
				all = append(all, a)
			}
		}
	}
	return all
}

// decisions lists what a store can decide about a call, without the fields of a record.
func decisions(s KeyState, e *Event) []history.Answer {
	refused := history.Answer{Outcome: model.NotApplied, Refusal: history.Fenced}
	if s.State == model.Absent {
		refused.Refusal = history.NotFound
	}
	switch sh := history.ShapeOf(e.Kind); {
	case sh.Yes != "":
		return []history.Answer{{Outcome: model.OK, Yes: true}, {Outcome: model.OK}}
	case sh.Delivered:
		return []history.Answer{
			{Outcome: model.OK, DeliveryResult: model.ResultApplied}, {Outcome: model.OK, DeliveryResult: model.ResultDuplicate},
			{Outcome: model.OK, DeliveryResult: model.ResultInFlight}, {Outcome: model.OK, DeliveryResult: model.ResultBuried},
		}
	case e.Kind.Keyed():
		return []history.Answer{{Outcome: model.OK}, refused}
	}
	return nil
}

// allowed fills in the record of an answer, and reports whether the contract allows it in state s.
func (r *Rules) allowed(h *history.History, s KeyState, e *Event, a history.Answer) (history.Answer, bool) {
	o, asked := *e.Operation, *e
	o.Answer, o.Fault, o.Unreachable, o.Return = a, 0, 0, max(o.Return, o.Call+1)
	asked.Operation, asked.Rows = &o, -1 // whatever was found in the ledger belongs to the answer that was given
	records := []KeyState{{}}
	if history.ShapeOf(e.Kind).Record && a.Outcome == model.OK && (e.Kind != model.Lookup || a.Yes) {
		records = r.answerable(s, &asked)
	}
	for _, record := range records {
		o.Answer = a
		if record.State != model.Absent {
			o.Answer.HasResult = record.HasResult
			for _, f := range r.fields(h, record, &asked) {
				f.correct(&o.Answer)
			}
		}
		if len(r.Step(nil, s, &asked)) > 0 {
			return o.Answer, true
		}
	}
	return history.Answer{}, false
}
