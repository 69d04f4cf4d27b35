package stores

import (
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// AllReasons lists the invariants that can be the reason of a violation.
var AllReasons = invariantsToTry

// HasTwoGrants runs only the check that follows a timeout of porcupine.
func HasTwoGrants(h *history.History) bool {
	j := Judge{budget: newTimeBudget(0)}
	j.sequential.faults = h.Faults
	j.group(spec.EventsOf(h))
	for i := range j.groups {
		if j.findTwoGrants(spec.NewRules(h.Contract), &j.groups[i]) != nil {
			return true
		}
	}
	return false
}
