package deliveries_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

func TestOnlyExhaustedPoolIsBlamedForHang(t *testing.T) {
	for events, blamesPool := range map[string]bool{
		"1 delivered; 1 pool-exhausted; 1 does-not-return":   true,
		"1 delivered; 1 pool-exhausted; 1 error; 1 given-up": true,
		"1 delivered; 1 does-not-return":                     false,
	} {
		r := judge.Deliveries(logOfLines(t, strings.Split(events, "; ")))
		if r.Verdict != checker.Violated || strings.Contains(r.Explain(), "Scan each row") != blamesPool {
			t.Errorf("%s:\n%s", events, r.Explain())
		}
	}
}
