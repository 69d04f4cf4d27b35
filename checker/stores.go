package checker

import (
	"time"

	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Judge judges histories, one after the other. See [stores.Judge].
type Judge = stores.Judge

// Judgement is the result for one history. See [stores.Judgement].
type Judgement = stores.Judgement

// RecordStep is one operation and what the contract has one record be before and after it. See [stores.RecordStep].
type RecordStep = stores.RecordStep

// MaxReasons limits how many causes a report lists.
const MaxReasons = stores.MaxReasons

// Check judges one history and returns the report.
func Check(h *history.History) Report {
	return stores.Check(h)
}

// ContractHint names a fact about time that the contract lacks, if the history passes with the facts that it lacks, or an
// interface that the store seems to need. It is empty otherwise. now is the time of the machine on which the history was recorded.
func ContractHint(h *history.History, now time.Time) string {
	return stores.ContractHint(h, now)
}

// SameCause reports whether one bug may have violated both invariants. It prefers to say so, because a report should not
// list one bug twice.
func SameCause(a, b *Reason) bool {
	return stores.SameCause(a, b)
}

// Beyond returns the contract of a store that may do what the reasons name. A violation of it has another cause. The
// result is false if no contract allows that.
func Beyond(c model.Contract, reasons ...Reason) (model.Contract, bool) {
	return stores.Beyond(c, reasons...)
}

// KnownLimit looks for the fewest designs and risks with which a violated history passes. It returns the finding that offers them,
// and the contract that states them. The finding has no lines if nothing explains the history.
func KnownLimit(h *history.History) (Finding, model.Contract) {
	return stores.KnownLimit(h)
}

// IsWider reports whether invariant a is wider than b. The wider one is tried later as the reason of a violation.
func IsWider(a, b model.InvariantID) bool {
	return stores.IsWider(a, b)
}
