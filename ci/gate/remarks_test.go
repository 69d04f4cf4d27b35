package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
)

func TestRemarkOnOldFailure(t *testing.T) {
	const early, late = "20260101-235959-zzzzzzzz", "20260102-000000-aaaaaaaa"
	failed := broken(t, "shop")
	failed.Test = passed("shop").Test
	ofOtherPackage := passed("shop")
	ofOtherPackage.Package = "example.com/other"
	replay := passed("shop")
	replay.Counts.Distinct = 1
	failedShard := failed
	failedShard.Shard = "1/3"

	for name, c := range map[string]struct {
		failure, success      checker.Report
		failedIn, succeededIn string
		code                  outcome
		hasRemark             bool
	}{
		"fixed":                    {failed, passed("shop"), early, late, violated, true},
		"fixed in the same second": {failed, passed("shop"), early, "20260101-235959-aaaaaaaa", violated, true},
		"fixed and replayed":       {failed, replay, early, late, violated, true},
		"broke a rule before":      {replay, passed("shop"), early, late, inconclusive, true},
		"still breaks a rule":      {replay, replay, early, late, inconclusive, false},
		"broken since":             {failed, passed("shop"), late, early, violated, false},
		"another package":          {failed, ofOtherPackage, early, late, violated, false},
		"another shard":            {failedShard, shard(2, 3), early, late, violated, false},
		"no time":                  {failed, passed("shop"), "TestOfshop", late, violated, false},
	} {
		c.failure.Files = []string{filepath.Join("runs", c.failedIn, reportFile)}
		c.success.Files = []string{filepath.Join("runs", c.succeededIn, reportFile)}
		dir := writeShards(t, c.failure, c.success)
		if err := os.Chtimes(filepath.Join(dir, "Test0", reportFile), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
			t.Fatal(err)
		}
		code, text, _ := gate(t, dir, ".")
		if outcome(code) != c.code || strings.Contains(overviewOf(text), "is older than a pass") != c.hasRemark {
			t.Errorf("%s: want %s, and the remark: %t\n%s", name, c.code, c.hasRemark, text)
		}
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
