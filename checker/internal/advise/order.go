package advise

import (
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// adviseOnOrder is for events about one thing that were handled one after the other, without a fault, but not in their order. The
// numbers of the messages are that order.
func adviseOnOrder(l *deliverylog.Log) Advice {
	var handled []trace
	for _, m := range messagelog.Read(l) {
		handled = append(handled, tracesOf(m)...)
	}
	isDisturbed := func(t trace) bool { return !t.isClean() || t.IsJob || t.overlapsAny(handled) }
	if slices.ContainsFunc(handled, isDisturbed) {
		return Advice{}
	}
	handled = slices.DeleteFunc(handled, func(t trace) bool { return !t.Acknowledged })
	for _, older := range handled {
		for _, newer := range handled {
			if older.message() >= newer.message() || older.Begun < newer.Begun {
				continue
			}
			if found := adviseOnLateEvent(older, newer); found.Remedy != "" {
				return found
			}
		}
	}
	return Advice{}
}

// adviseOnLateEvent is for an older event that came after a newer one.
func adviseOnLateEvent(older, newer trace) Advice {
	const orInOrder = " If your sender keeps the order, state scenarios.InOrder()."
	ofOlder := older.Changes(0, messagelog.Never)
	missed := newer.Where(func(e *messagelog.Step) bool {
		return e.IsNoOpWrite() && e.Verb() == "UPDATE" && e.TouchesAny(ofOlder)
	})
	if missed != nil {
		return Shows("An event came early, %s changed no row for it, and it was acknowledged.", missed[0].QuotedRequest()).
			So("Return an error until the earlier events are done, or let that statement insert the row." + orInOrder).At(missed[0])
	}
	overwrite := only(older.Where(func(e *messagelog.Step) bool {
		canReplace := e.HasAnyWord("UPDATE", "REPLACE", "DELETE", "SET", "HSET", "EVAL", "EVALSHA") && !e.HasWord("NX")
		return e.IsChange() && canReplace && e.TouchesAny(newer.Changes(0, messagelog.Never))
	}))
	if !isStep(overwrite) {
		return Advice{}
	}
	found := Shows("An older event came after a newer one, and %s changed the data for it.", overwrite.QuotedRequest()).At(overwrite)
	compares := overwrite.HasAnyWord("<", "<=", ">", ">=", "<>", "!=", "DISTINCT", "CASE", "GREATEST", "EVAL", "EVALSHA")
	readsFirst := older.Where(func(e *messagelog.Step) bool { return e.At < overwrite.At && !e.IsChange() && e.Touches(overwrite) }) != nil
	if compares || readsFirst {
		return found.So("Check what the code compares, and what the newer event has stored for that. The older event has to lose.")
	}
	return found.So("Let an older event leave the newer state alone: compare a version in that write, or fetch the current state." + orInOrder)
}
