package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// ordinaryStore has passed, and commits no effect.
func ordinaryStore() checker.Report {
	r := passed("shop")
	r.Scope = &checker.Scope{}
	r.Unchecked = []checker.UncheckedInvariant{{Invariant: model.AtMostOneEffect, Why: "no Call.ApplyTx in Complete"}}
	return r
}

func wantInOverview(t *testing.T, summary string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(overviewOf(summary), text) {
			t.Errorf("want %q outside the folds:\n%s", text, summary)
		}
	}
}

func TestUncheckedPromiseIsNoViolation(t *testing.T) {
	code, summary, _ := gate(t, writeReports(t, ordinaryStore()), "-promised", "AtMostOneEffect,NoLostEffect", ".")
	if code != 1 || strings.Contains(summary, "violated") {
		t.Errorf("want exit code 1 without a violation, got %d:\n%s", code, summary)
	}
	wantInOverview(t, summary, "# effectonce: not checked\n", "1 not checked. Exit code 1.", "promise only the invariants that are checked",
		"`NoLostEffect`", "not checked: `AtMostOneEffect`: `no Call.ApplyTx in Complete`")
}

func TestViolationOutweighsUncheckedPromise(t *testing.T) {
	_, summary, _ := gate(t, writeReports(t, ordinaryStore(), broken(t, "bank")), "-promised", "AtMostOneEffect", ".")
	wantInOverview(t, summary, "# effectonce: violated\n", "1 violated, 1 not checked. Exit code 1.")
}

// A release by key violates StaleClaimRefused, although Complete gets no claim for the kit to check.
func TestViolatedInvariantIsNeverUnchecked(t *testing.T) {
	r := broken(t, "shop")
	r.Findings = []checker.Finding{{}, {Invariant: model.StaleClaimRefused}}
	r.Unchecked = []checker.UncheckedInvariant{{Invariant: model.DoneStaysDone}, {Invariant: model.StaleClaimRefused}, {Invariant: model.BalanceKept}}
	p := policy{promised: []string{string(model.StaleClaimRefused)}}
	w := p.row(input{report: r})
	if cell := w.notCheckedCell(); cell != "`BalanceKept`" || w.objections != nil {
		t.Errorf("not checked: %s; objections: %q", cell, w.objections)
	}
}

func TestEachExcusingFactCanBeForbidden(t *testing.T) {
	contracts := map[string]model.Contract{
		"CompletesByKey":  {CompletesByKey: "one worker"},
		"LosesOnCrash":    {LosesOnCrash: true},
		"WindowFromClaim": {WindowFromClaim: true},
		"PurgesFailed":    {PurgesFailed: true},
		"Cap":             {Cap: 1000},
	}
	for fact, contract := range contracts {
		r := passed("shop")
		r.Facts = history.FactsOf(contract)
		for rule := range contracts {
			if got := isForbidden(t, r, rule); got != (rule == fact) {
				t.Errorf("-forbid-risk %s fails a store with %s: %t", rule, fact, got)
			}
		}
		for _, cell := range allCells() {
			if isForbidden(t, r, string(cell)) {
				t.Errorf("the older rule %s fails a store with %s", cell, fact)
			}
		}
	}
}

func TestUnstatedCapIsForbidden(t *testing.T) {
	r := passed("shop")
	r.HasUnstatedCap = true
	if !isForbidden(t, r, "Cap") {
		t.Error("a test gets around the rule if it states no cap")
	}
}

func TestForbiddenCellAllowsUnavoidableRepeats(t *testing.T) {
	wantGate(t, "-forbid-risk DoubledAfterStoreError,DoubledAfterCrashedWorker "+storedRuns+"/d9c26a98/middleware", pass, "164 unavoidable repeats")
}

func TestSummaryBeginsWithRulesThatAreOff(t *testing.T) {
	dir := writeReports(t, passed("shop"))
	put(t, filepath.Join(dir, "strict"), "require bank\nmin-plans 9000 # all of them\nforbid-skips\n")
	put(t, filepath.Join(dir, "lax"), "require shop\n")
	for _, c := range []struct{ args, off []string }{
		{[]string{"-policy", "strict", "-policy", "lax"}, []string{"-policy strict, because only the last -policy counts"}},
		{[]string{"-policy", ""}, []string{"-policy, because its value is empty"}},
		{[]string{"-policy", "strict", "-policy="}, []string{"-policy strict, because only the last -policy counts", "-policy, because its value is empty"}},
		{[]string{"-forbid-skips", "-forbid-skips=false"}, []string{"-forbid-skips true, because only the last -forbid-skips counts"}},
		{[]string{"-policy", "strict", "-require", "shop", "-min-plans", "2"}, []string{
			"strict:1 (require bank), because the flag -require replaces it",
			"strict:2 (min-plans 9000 # all of them), because the flag -min-plans replaces it",
		}},
		{[]string{"-policy", "lax", "-policy", "lax", "-promised", "ExclusiveClaim", "-promised", "DoneStaysDone"}, nil},
	} {
		want := "# effectonce: pass\n\n1 report read"
		if c.off != nil {
			want = "# effectonce: pass\n\n**These are off:**\n" + bullets(codeLines(c.off)) + "\n1 report read"
		}
		code, summary, _ := gate(t, dir, append(c.args, ".")...)
		if code != 0 || !strings.HasPrefix(summary, want) {
			t.Errorf("%q: got exit code %d and\n%s\nwant 0 and\n%s", c.args, code, summary, want)
		}
	}
}
