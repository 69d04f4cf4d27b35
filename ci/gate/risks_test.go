package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// allCells has each harm after each single cause that a test can accept.
func allCells() (cells []model.Risk) {
	for _, harm := range []model.Harm{model.Doubled, model.Lost, model.Stuck} {
		for _, cause := range model.Causes() {
			if cause != model.Race {
				cells = append(cells, harm.After(cause))
			}
		}
	}
	return cells
}

func accepting(risk model.Risk, table ...checker.Row) checker.Report {
	r := handled("TestOrders", "handler")
	r.Accepted = []checker.AcceptedRisk{{Acceptance: model.Acceptance{Risk: risk, Reason: "on purpose"}}}
	for _, row := range table {
		row.Accepted = r.Accepted[0].Acceptance
		r.Table = append(r.Table, row)
	}
	return r
}

func isForbidden(t *testing.T, r checker.Report, rule string) bool {
	t.Helper()
	p := policy{forbidden: []string{rule}}
	if err := p.validate(); err != nil {
		t.Fatal(err)
	}
	return p.row(input{report: r}).outcome == violated
}

// No plan has needed these risks, so their reports have no row with a harm.
func TestEachRiskMeetsEachRule(t *testing.T) {
	caughtBy := map[model.Risk][]string{
		model.LateWorker:           {"LateWorker", "DoubledAfterExpiredLease"},
		model.SilentLateComplete:   {"SilentLateComplete", "LateWorker", "DoubledAfterExpiredLease"},
		model.ReleaseAfterComplete: {"ReleaseAfterComplete"},
		model.CrashBlocksMessage:   {"CrashBlocksMessage", "LostAfterCrashedWorker", "StuckAfterCrashedWorker", "LostAfterStoreError", "StuckAfterStoreError"},
		model.CrashRepeatsEffect:   {"CrashRepeatsEffect", "DoubledAfterCrashedWorker", "DoubledAfterStoreError"},
		model.QueueLosesJob():      {"QueueLosesJob", "LostAfterCrashedWorker"},
	}
	rules := []string{atLeastOnce}
	for _, names := range caughtBy {
		rules = append(rules, names[0])
	}
	namesOfCell := map[model.Risk][]string{
		"DoubledAfterExpiredLease":  {"LateWorker", "SilentLateComplete"},
		"DoubledAfterCrashedWorker": {"CrashRepeatsEffect"},
		"LostAfterCrashedWorker":    {"CrashBlocksMessage", "QueueLosesJob"},
		"StuckAfterCrashedWorker":   {"CrashBlocksMessage"},
	}
	for _, cell := range allCells() {
		caughtBy[cell] = append(namesOfCell[cell], string(cell))
		rules = append(rules, string(cell))
	}
	for risk, names := range caughtBy {
		for _, rule := range rules {
			if got := isForbidden(t, accepting(risk), rule); got != slices.Contains(names, rule) {
				t.Errorf("-forbid-risk %s fails a test that accepts %s: %v", rule, risk, got)
			}
		}
	}
}

func TestWiderRiskOfStoreGetsAroundNoRule(t *testing.T) {
	r := accepting(model.LateWorker)
	r.Scenario = "default"
	if !isForbidden(t, r, string(model.SilentLateComplete)) {
		t.Error("LateWorker includes SilentLateComplete, but is allowed")
	}
}

// A risk can excuse more than its usual cell, and only the table shows that.
func TestAcceptedRowIsForbiddenByItsCell(t *testing.T) {
	const risk = model.ReleaseAfterComplete // it has no usual cell
	for _, cell := range allCells() {
		harm, _ := cell.Cell()
		r := accepting(risk, checker.Row{When: "in any words", Result: string(harm), Cell: cell})
		for _, rule := range allCells() {
			if got := isForbidden(t, r, string(rule)); got != (rule == cell) {
				t.Errorf("-forbid-risk %s fails a test with the row %s: %v", rule, cell, got)
			}
		}
	}
}

func TestRowOfReleaseIsForbiddenByItsWords(t *testing.T) {
	r := accepting(model.LateWorker, checker.Row{When: "the work fails and the store fails in a race", Result: "DOUBLED"})
	for rule, want := range map[string]bool{
		"DoubledAfterStoreError":                     true,
		"DoubledAfterRaceAndStoreErrorAndFailedWork": true,
		"DoubledAfterShutdown":                       false,
		"LostAfterStoreError":                        false,
	} {
		if got := isForbidden(t, r, rule); got != want {
			t.Errorf("-forbid-risk %s fails it: %v", rule, got)
		}
	}
}

func TestCausesOfRuleHaveAnyOrder(t *testing.T) {
	r := accepting(model.Lost.After(model.FailedWork, model.Race))
	if !isForbidden(t, r, "LostAfterRaceAndFailedWork") || isForbidden(t, r, "LostAfterRaceAndShutdown") {
		t.Error("the order of the causes matters")
	}
	for _, typo := range []string{"LostAfterRaceAnd", "LostAfterAndRace", "LostAfterRaceFailedWork", "AfterRace"} {
		if knownRisk(typo) == nil {
			t.Errorf("%s is taken for a cell", typo)
		}
	}
}

func TestOnlyItsOwnRuleForbidsAtLeastOnce(t *testing.T) {
	const folder = "../releases/testdata/af1a86c7/repeats"
	for rule, want := range map[string]outcome{atLeastOnce: violated, "DoubledAfterStoreError,LateWorker": pass} {
		code, stdout, _ := gate(t, folder, "-forbid-risk", rule, ".")
		if code != int(want) || strings.Contains(stdout, "states AtLeastOnce") != (want == violated) {
			t.Errorf("-forbid-risk %s: exit code %d, want %d:\n%s", rule, code, want, stdout)
		}
	}
}
