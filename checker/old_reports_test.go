package checker_test

import (
	"reflect"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

func TestOldSentencesBecomeFields(t *testing.T) {
	const (
		answer  = "The store accepted release #4 by w1, but its claim was stale."
		witness = " The answer to begin #5 by w2 shows this."
	)
	r := checker.Report{
		Observed:  []string{"cap: the store forgot a message inside its window, after 19021 others"},
		Unchecked: []checker.UncheckedInvariant{{Invariant: model.NoEarlySteal, Why: "waived: ticket 12"}},
		Findings:  []checker.Finding{{Fix: "Let Begin write a safe claim."}},
		Reasons: []checker.Reason{
			{Wrong: "its claim was stale", Sentence: answer + " The record was claimed by #2." + witness},
			{Advice: "In general, use a safe claim."},
		},
	}
	r.Upgrade()
	for name, c := range map[string]struct{ got, want any }{
		"cap":               {r.HasUnstatedCap, true},
		"waivers":           {r.Waivers, []checker.Waiver{{Invariant: model.NoEarlySteal, Reason: "ticket 12"}}},
		"recipe of a store": {r.Findings[0].NeedsRecipe, true},
		"drawn":             {r.Reasons[0].Drawn, []string{answer, witness}},
		"named":             {r.Reasons[0].Named, []int{4, 2, 5}},
		"general":           {r.Reasons[1].AdviceIsGeneral, true},
		"recipe":            {r.Reasons[1].NeedsRecipe, true},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}
