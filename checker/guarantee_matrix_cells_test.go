package checker_test

import (
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func TestExactlyOnceNeedsGuaranteeAndEvidence(t *testing.T) {
	for want, c := range map[string]checker.MatrixCell{
		"exactly once, 200":               {Guaranteed: true, Messages: 200, Once: 200},
		"199 of 199 once":                 {Guaranteed: true, Messages: 199, Once: 199},
		"900 of 900 once":                 {Messages: 900, Once: 900},
		"198 of 200 once, dead letters 2": {Guaranteed: true, Messages: 200, Once: 198, Dead: 2},
		"1 duplicate of 900":              {Guaranteed: true, Messages: 900, Once: 899, Repeated: 1, Extra: 1},
	} {
		if got := c.Verdict(); got != want {
			t.Errorf("%+v: %q, want %q", c, got, want)
		}
	}
}
