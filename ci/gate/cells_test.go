package main

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

func TestRulesApplyToCells(t *testing.T) {
	cell := model.Acceptance{Risk: model.Lost.After(model.FailedWork, model.Race), Reason: "we mark first"}
	r := checker.Report{
		Schema: checker.Schema, Store: "shop", Scenario: "handler", Verdict: checker.Pass,
		Counts:   checker.Counts{Plans: 30, Distinct: 30, Operations: 100},
		Accepted: []checker.AcceptedRisk{{Acceptance: cell}},
		Table:    checker.Table{{When: "the work fails in a race", Result: "LOST", Accepted: cell}},
	}
	dir := writeReports(t, r)
	for _, c := range []struct {
		flags string
		want  outcome
		says  string
	}{
		{"-min-plans=1", pass, r.Table.Lines()[1]},
		{"-forbid-risk=LostAfterFailedWorkAndRace", violated, "forbids it"},
		{"-forbid-risk=LostAfterFailedWork", violated, "forbids it"},
		{"-forbid-risk=DoubledAfterFailedWork,LostAfterShutdown", pass, ""},
		{"-forbid-risk=LostAfterFailedWorkAndStoreErrorAndRace", violated, "forbids it"},
		{"-forbid-risk=LostAfterFailedWorkAndStoreError,LateWorker", pass, ""},
		{"-forbid-risk=LostAfter", unusable, "unknown risk"},
		{"-promised=NoLostEffect", violated, "requires NoLostEffect"},
		{"-promised=AtMostOneEffect", pass, ""},
	} {
		code, stdout, stderr := gate(t, dir, c.flags, ".")
		if code != int(c.want) || !strings.Contains(stdout+stderr, c.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.flags, code, c.want, c.says, stdout, stderr)
		}
	}
}

func TestCellGetsAroundNoRule(t *testing.T) {
	p := policy{forbidden: []string{"LateWorker"}}
	if p.ruleAgainst(model.Doubled.After(model.ExpiredLease)) != "LateWorker" {
		t.Error("the cell of a late worker is allowed")
	}
}

func TestPartialRowOfShardStays(t *testing.T) {
	var sum checker.Table
	for _, result := range []string{checker.RowOnce, checker.RowPartial, checker.RowNotTried, checker.RowOnce} {
		sum = sum.Add(checker.Row{When: "two workers race", Result: result})
	}
	if len(sum) != 1 || sum[0].Result != checker.RowPartial {
		t.Errorf("%+v", sum)
	}
}
