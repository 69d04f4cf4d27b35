package stores

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// maxOperationsShown limits how many operations a failure lists.
const maxOperationsShown = 14

// relevantOperations picks the operations that a failure lists. These are all if a prune count is wrong. Otherwise they are:
//   - the operations on the violated key, and on the keys that matter together with it
//   - the prunes since the key's first call
//
// Operations after the violation are left out, except for:
//   - the calls that wrote the message's effects, if it has several
//   - the completions that were accepted after a stale one
//   - the prunes and the other messages if an effect is missing or wrong, because the ledger is read at the end
//
// If too many remain, the oldest ones go: first those that changed nothing, then those on other keys. The violating
// operation and the claim that it presented always stay, and so does the last call for another message that matters.
func relevantOperations(events []spec.Event, found *violation, together []model.Key) []int {
	violating := found.event
	consequences := append(repeatedEffects(events, found.key), furtherCompletions(events, violating)...)
	var ids []int
	began := found.count != "" // a wrong count concerns all keys, so their first calls do not matter
	for i := range events {
		e := &events[i]
		ours := e.Key == found.key || slices.Contains(together, e.Key) || found.count != ""
		began = began || ours && e.Kind.Keyed()
		after := e.Call > max(found.moment, answeredAt(violating)) && !(found.byLedger() && (removedRecords(e) || ours && e.Key != found.key)) && !slices.Contains(consequences, e.ID)
		if !after && began && (ours || !e.Kind.Keyed()) {
			ids = append(ids, e.ID)
		}
	}
	shown := append(consequences, violating.ID, violating.Claim, violating.Presented)
	if cause := found.cause; cause != nil {
		shown = append(shown, cause.ID, cause.Claim, cause.Presented)
	}
	onOtherKey := func(e *spec.Event) bool { return e.Kind.Keyed() && e.Key != found.key && len(together) > 1 }
	for _, id := range slices.Backward(ids) {
		if onOtherKey(&events[id-1]) {
			shown = append(shown, id)
			break
		}
	}
	kept := func(id int) bool { return slices.Contains(shown, id) }
	anyOther := func(*spec.Event) bool { return true }
	for _, goes := range []func(*spec.Event) bool{changedNothing, onOtherKey, anyOther} {
		for i := 0; i < len(ids) && len(ids) > maxOperationsShown; {
			if e := &events[ids[i]-1]; !kept(e.ID) && goes(e) {
				ids = slices.Delete(ids, i, i+1)
			} else {
				i++
			}
		}
	}
	return ids
}

// byLedger reports whether only the ledger shows the violation.
func (f *violation) byLedger() bool { return f.otherEffect || f.lostEffect() }

// addOtherMessages says that a violation needs the messages of Judge.Together. list adds their calls, too.
func (j *Judge) addOtherMessages(r *checker.Reason, list bool) {
	e, others := &j.events[max(r.WrongOperation, r.ShownBy)-1], len(j.Together)-1
	if r.Invariant == model.KeysIndependent || others < 1 || !slices.Contains(j.Together, e.Key) {
		return
	}
	r.Sentence += fmt.Sprintf(" This needs the calls for %d other %s, too: without them, the answer is right.", others, wording.Plural(others, "message"))
	if list {
		r.Operations = relevantOperations(j.events, &violation{key: e.Key, event: e, otherEffect: r.Invariant == model.BalanceKept}, j.Together)
	}
}

// furtherCompletions returns the calls with which other claims completed the message after a given completion, until a prune.
func furtherCompletions(events []spec.Event, first *spec.Event) []int {
	if !completes(first.Kind) || first.Answer.Outcome != model.OK || first.Presented == 0 {
		return nil
	}
	var calls []int
	for i := first.ID; i < len(events); i++ {
		switch e := &events[i]; {
		case removedRecords(e):
			return calls
		case e.Key == first.Key && completes(e.Kind) && e.Answer.Outcome == model.OK && e.Presented != first.Presented:
			calls = append(calls, e.ID)
		}
	}
	return calls
}

func removedRecords(e *spec.Event) bool { return e.Kind == model.Prune && e.Answer.Count > 0 }

// changedNothing reports whether the answer itself shows that the operation changed nothing.
func changedNothing(e *spec.Event) bool {
	a := &e.Answer
	return e.Known() && (a.Outcome == model.NotApplied || e.Kind == model.Lookup || e.Kind.Claims() && !a.Yes || e.Kind == model.Prune && a.Count == 0 && e.Alone)
}

// repeatedEffects returns the calls that wrote an effect of the message, if it had several without being forgotten in
// between.
func repeatedEffects(events []spec.Event, key model.Key) []int {
	var calls []int
	rows := 0
	for i := range events {
		switch e := &events[i]; {
		case e.Kind == model.Prune && (removedRecords(e) || !e.Known()) && rows < 2:
			calls, rows = nil, 0
		case e.Key == key && e.Kind != model.External && e.Rows > 0:
			calls, rows = append(calls, e.ID), rows+e.Rows
		}
	}
	if rows < 2 {
		return nil
	}
	return calls
}
