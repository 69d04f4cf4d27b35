package checker

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// maxClockDistance tells the machine's clock from the time of a plan, which is years away.
const maxClockDistance = time.Hour

// ContractHint names a fact that the contract may lack, if the answers look like that. It is empty otherwise. now is the time of
// the machine on which the history was recorded.
func ContractHint(h *model.History, now time.Time) string {
	latest := map[model.Key]*model.Operation{} // the last call that may have changed the record
	for i := range h.Operations {
		o := &h.Operations[i]
		right, told := o.Now.Add(o.Lease), o.Answer.LeaseUntil
		if grantsAgain(latest[o.Key], o) {
			return "A worker got its own claim again, so two of its threads can work on the message at once. If this is for a lost reply, let the store implement BeginAs: its nonce tells a repeated call from another delivery."
		}
		if !o.Kind.Keyed() {
			clear(latest)
		} else if !changedNothing(&model.Event{Operation: o}) {
			latest[o.Key] = o
		}
		if h.Contract.Clock != model.CallerClock || !o.Granted() || told == model.NoInstant || told == right {
			continue
		}
		if told.Add(-o.Lease).Sub(model.InstantOf(now)).Abs() < maxClockDistance && o.Now.Sub(model.InstantOf(now)).Abs() > maxClockDistance {
			return "The store seems to use the machine's clock: let it use the now that it is given, or set Contract.Clock to model.ServerClock."
		}
		if unit := unitOf(told, right); unit > h.Contract.WithDefaults().Precision && precisionExplains(h, o.Key, unit) {
			return fmt.Sprintf("The store seems to keep only multiples of %v: if so, set Contract.Precision to it.", unit)
		}
	}
	return ""
}

// grantsAgain reports whether Begin gave a worker the live claim that it already had.
func grantsAgain(before, o *model.Operation) bool {
	return before != nil && o.Kind == model.Begin && before.Granted() && o.Granted() && before.Worker == o.Worker &&
		o.Answer.Token != "" && before.Answer.Token == o.Answer.Token && before.Answer.Attempts == o.Answer.Attempts && o.Now < before.Now.Add(before.Lease)
}

// precisionExplains reports whether a coarser precision makes all answers about a message right.
func precisionExplains(h *model.History, key model.Key, unit time.Duration) bool {
	coarse := h.Contract
	coarse.Precision, coarse.MinLease = unit, max(unit, coarse.MinLease)
	return new(Judge).allows(h, coarse, &Reason{Consumer: escaped(key.Consumer), MessageID: escaped(key.ID)})
}

// unitOf returns the unit to which an instant was rounded. It is 0 if the two differ for another reason.
func unitOf(told, right model.Instant) time.Duration {
	for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond} {
		if int64(told)%int64(unit) == 0 && int64(right)%int64(unit) != 0 && told.Sub(right).Abs() < unit {
			return unit
		}
	}
	return 0
}
