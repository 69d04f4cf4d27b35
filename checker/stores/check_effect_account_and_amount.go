package stores

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// wrongEffect returns the first effect in the ledger that differs from the one that was committed: another account,
// amount or message, or an ID that no call used. The number of effects per message is checked elsewhere, with the
// calls.
func wrongEffect(h *history.History, rules *spec.Rules, events []spec.Event) *checker.Reason {
	if rules.Excuses(model.BalanceKept) || len(h.Effects) == 0 {
		return nil
	}
	calls := make(map[string]*spec.Event, len(h.Effects))
	last := map[model.Key]*spec.Event{}
	for i := range events {
		e := &events[i]
		if e.Effect.ID != "" {
			calls[e.Effect.ID], last[e.Key] = e, e
		}
	}
	const wrong = "the ledger has another effect"
	for _, row := range h.Effects {
		e := calls[row.Effect.ID]
		switch {
		case e != nil && e.Key == row.Key && e.Effect == row.Effect:
			continue
		case e == nil && last[row.Key] == nil:
			continue // the ledger also holds messages of other histories in the same namespace
		case e == nil:
			sentence := fmt.Sprintf("The ledger contains the effect %q, but no call committed it.", row.Effect.ID)
			return reasonAt(last[row.Key], events, model.BalanceKept, wrong, sentence)
		}
		sentence := fmt.Sprintf("Operation #%d committed the effect %q with amount %d on account %q, but the ledger has amount %d on account %q for %v.",
			e.ID, e.Effect.ID, e.Effect.Amount, e.Effect.Account, row.Effect.Amount, row.Effect.Account, row.Key)
		return reasonAt(e, events, model.BalanceKept, wrong, sentence)
	}
	return nil
}

// reasonAt returns the reason for a violation that one call shows.
func reasonAt(e *spec.Event, events []spec.Event, id model.InvariantID, wrong, sentence string) *checker.Reason {
	found := &violation{key: e.Key, event: e}
	r := newReason(id, found)
	r.Sentence = sentence
	r.Wrong = wrong
	r.Operations = relevantOperations(events, found, nil)
	return r
}
