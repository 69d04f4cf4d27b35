package main

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// A remark explains a result that may surprise. It never changes the exit code.

// remarksOnPromises names the promised invariants that this report has not checked, and that cannot fail it either.
func (p *policy) remarksOnPromises(r *checker.Report) (remarks []string) {
	for _, invariant := range model.Invariants() {
		name := string(invariant.ID)
		if !slices.Contains(p.promised, name) {
			continue
		}
		var reason string
		switch {
		case reasonsAgainst(invariant.ID, r) != nil:
			continue // the rule has failed the report
		case isExempt(invariant.ID, r):
			reason = "a relay is exempt: it may publish an event again under the same id"
		case r.OfHandler() && slices.Contains(r.Checked(), invariant.ID):
			continue // the promise is kept
		case r.OfHandler():
			reason = "the report does not show that this test checks the invariant"
		case invariant.Kinds == nil && r.Scenario != "": // a run that died does not say what it tested
			reason = "no test of a store checks that invariant"
		default:
			continue
		}
		remarks = append(remarks, fmt.Sprintf("`-promised %s` cannot apply, because %s.", name, reason))
	}
	return remarks
}
