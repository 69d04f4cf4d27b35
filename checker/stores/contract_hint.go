package stores

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// maxClockDistance is how far the machine's clock can be from a call that it has just recorded.
const maxClockDistance = time.Hour

// ContractHint names a fact about time that the contract lacks, if the history passes with the facts that it lacks, or an
// interface that the store seems to need. It is empty otherwise. now is the time of the machine on which the history was recorded.
func ContractHint(h *history.History, now time.Time) string {
	if hasRepeatedGrant(h) {
		return "A worker got its own claim again, so two of its threads can work on the message at once. If this is for a lost reply, let the store implement BeginAs: its nonce tells a repeated call from another delivery."
	}
	if start := startByOtherClock(h); start != model.NoInstant && start.Sub(model.InstantOf(now)).Abs() >= maxClockDistance {
		return "" // the store's time is not the machine's either
	}
	if factsOfTime(h) == nil {
		return ""
	}
	for _, f := range new(Judge).factsToPass(h) {
		if f.ofTime {
			return f.hint
		}
	}
	return ""
}

func hasRepeatedGrant(h *history.History) bool {
	latest := map[model.Key]*history.Operation{} // the last call that may have changed the record
	for i := range h.Operations {
		o := &h.Operations[i]
		if grantsAgain(latest[o.Key], o) {
			return true
		}
		if !o.Kind.Keyed() {
			clear(latest)
		} else if !changedNothing(&spec.Event{Operation: o}) {
			latest[o.Key] = o
		}
	}
	return false
}

// grantsAgain reports whether Begin gave a worker the live claim that it already had.
func grantsAgain(before, o *history.Operation) bool {
	return before != nil && o.Kind == model.Begin && before.Granted() && o.Granted() && before.Worker == o.Worker &&
		o.Answer.Token != "" && before.Answer.Token == o.Answer.Token && before.Answer.Attempts == o.Answer.Attempts && o.Now < before.Now.Add(before.Lease)
}
