package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

// A bug may show only in some runs.
func TestOldFailureCountsAfterPass(t *testing.T) {
	failure := broken(t, "shop")
	success := passed("shop")
	failure.Test = success.Test
	failure.Files = []string{filepath.Join("runs", "20260101-235959-zzzzzzzz", reportFile)}
	success.Files = []string{filepath.Join("runs", "20260102-000000-aaaaaaaa", reportFile)}
	if code, text, _ := gate(t, writeShards(t, failure, success), "."); outcome(code) != violated {
		t.Errorf("want a violation:\n%s", text)
	}
}

func TestRemarkOnPromiseThatCannotApply(t *testing.T) {
	for _, c := range []struct {
		report            checker.Report
		invariant, reason string
	}{
		{handled("TestConsumer", "loop"), "NoEarlySteal", "does not show that this test checks"},
		{passed("shop"), "KeyOrderKept", "no test of a store checks"},
	} {
		rule := "-promised " + c.invariant
		wantGate(t, rule+" "+writeReports(t, c.report), pass, "`"+rule+"` cannot apply", c.reason)
	}
	reports := writeReports(t, passed("shop"), handled("TestOrders", "handler"))
	if _, text, _ := gate(t, reports, "-promised", "AtMostOneEffect", "."); strings.Contains(text, "cannot apply") {
		t.Errorf("both tests have checked the invariant:\n%s", text)
	}
}
