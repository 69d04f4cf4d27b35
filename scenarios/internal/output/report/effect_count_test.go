package report_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The files are reports of real runs on Postgres, cut down to the fields that a summary reads.
func TestManualShowsSummariesOfStores(t *testing.T) {
	page, err := os.ReadFile("../../../manual/table.md")
	testharness.Must(t, err)

	ordinary := storedReport(t, "testdata/ordinary_store.json")
	ordinary.Notes = []checker.Note{{Kind: note.Untested, Brief: "keys with a date"}} // no file has the notes of its run
	committing := storedReport(t, "testdata/postgres.json")
	countOfEffects := strings.TrimSpace(strings.Split(report.Summary(&committing), "\n")[1]) + "\n"
	for _, text := range []string{report.Summary(&ordinary), countOfEffects} {
		if !strings.Contains(string(page), "```text\n"+text+"```\n") {
			t.Errorf("the page does not show:\n%s", text)
		}
	}
}

func storedReport(t *testing.T, path string) (r checker.Report) {
	t.Helper()
	stored, err := os.ReadFile(path)
	testharness.Must(t, err)
	testharness.Must(t, json.Unmarshal(stored, &r))
	return r
}

// passByKey is the pass of a store that commits no effect, on a server that the test cannot kill.
func passByKey() checker.Report {
	const noCommit = "no Call.ApplyTx in Complete"
	return checker.Report{
		Store: "shop", Verdict: checker.Pass, Completeness: checker.Complete, Facts: []string{`completes-by-key="one worker"`},
		Reading: "assumed design: Complete takes no fencing token", Gaps: []string{"a lease of zero", "another lease"},
		Scope:  &checker.Scope{NamesFunctions: true, FaultClasses: []string{"worker-crash", "network", "server-pause", "connections"}},
		Counts: checker.Counts{Plans: 9, ChaosFaults: 2503, CompletedByOthers: 4, AcceptedFromOthers: 3},
		Unchecked: []checker.UncheckedInvariant{
			{Invariant: model.StaleClaimRefused, Broken: 3, Of: 4}, {Invariant: model.SurvivesRestart},
			{Invariant: model.AtMostOneEffect, Why: noCommit}, {Invariant: model.BalanceKept, Why: noCommit},
		},
		Table: checker.Table{
			{When: "two workers race", Result: checker.RowOnce},
			{When: "a worker crashes", Result: checker.RowOnce, Places: 9, Again: "if it crashed before Complete"},
		},
		Matrix: checker.Matrix{
			{FaultClass: "worker-crash", EffectMode: "unguarded", Messages: 9, Deliveries: 30, Faults: 2, Once: 7, Repeated: 2, Extra: 3, Unavoidable: 3},
			{FaultClass: "worker-crash", EffectMode: "unique-key", Guaranteed: true, Messages: 800, Deliveries: 2000, Faults: 2, Once: 800},
			{FaultClass: "network", EffectMode: "unique-key", Guaranteed: true, Messages: 217, Deliveries: 500, Faults: 6, Once: 217},
			{FaultClass: "server-crash", EffectMode: "unique-key", NotTried: "needs Server.Kill and Server.Restart"},
		},
	}
}

func TestSummaryOfStoreWithoutCommittedEffect(t *testing.T) {
	const want = `shop: pass, complete; 1,026 messages, 2,503 faults, seed 0
  No message was lost, and the store never granted one that was held or DONE.
  The work can still run twice if Complete comes late or never: 3 repeats in a sample of 9.
  when               the work runs
  two workers race   once
  a worker crashes   may repeat   if it crashed before Complete
  CompletesByKey allowed a late worker to complete its successor's message, in 3 of 4 tries
  checked:     NoLostEffect, ExclusiveClaim, DoneStaysDone and 10 more; for ci/gate -promised
  not checked: AtMostOneEffect (no Call.ApplyTx in Complete), StaleClaimRefused, SurvivesRestart
  not checked: BalanceKept
  not tested:  your code that calls this store; use scenarios.Idempotent
  not tried:   server crashes, server restarts, failovers and 2 more; EFFECTONCE_OUT=folder writes the report
`
	r := passByKey()
	if got := report.Summary(&r); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestSummaryClaimsOnlyWhatWasCounted(t *testing.T) {
	committed := func(cell checker.MatrixCell) func(*checker.Report) {
		cell.EffectMode = "committed"
		return func(r *checker.Report) { r.Matrix = checker.Matrix{cell} }
	}
	for _, c := range []struct {
		name         string
		change       func(*checker.Report)
		want, untrue string
	}{
		{
			"effects lost in a crash", committed(checker.MatrixCell{FaultClass: "server-crash", Messages: 10, Once: 7, Lost: 2, Repeated: 1}),
			"7 of 10 did, 2 got lost, 1 happened again, under faults for which the test has given up that guarantee", "Each committed",
		},
		{
			"a guarantee broken in a doubtful plan", committed(checker.MatrixCell{Guaranteed: true, Messages: 10, Once: 9, Repeated: 1}),
			"Not each committed effect happened exactly once", "given up",
		},
		{
			"dead letters", committed(checker.MatrixCell{Guaranteed: true, Messages: 10, Once: 8, Dead: 2}),
			"8 of 8; dead letters without an effect: 2", "10 of 10",
		},
		{
			"a network whose faults hit nothing", committed(checker.MatrixCell{FaultClass: "network", Messages: 300, Once: 300}),
			"300 of 300", "toxiproxy",
		},
		{
			"repeats that a better store prevents", func(r *checker.Report) { r.Matrix[0].Unavoidable = 1 },
			"3 repeats in a sample of 9, of which 2 may have another cause", "sample of 9.",
		},
		{
			"a doubt", func(r *checker.Report) { r.Doubts = []string{"a plan failed once"} },
			"doubts remain", "never granted",
		},
		{
			"a server that loses data", func(r *checker.Report) {
				r.Facts, r.Unchecked = []string{"loses-on-crash=yes"}, nil
				r.Scope.FaultClasses = append(r.Scope.FaultClasses, "server-crash")
			},
			"held or DONE, except under LosesOnCrash", "held or DONE.",
		},
		{
			"a server that loses data, and never crashed", func(r *checker.Report) { r.Facts = []string{"loses-on-crash=yes"} },
			"held or DONE.", "LosesOnCrash",
		},
		{
			"a cap that the test does not state", func(r *checker.Report) {
				r.Observed, r.Unchecked = []string{"cap: the store forgot a message inside its window, after 19021 others"}, nil
			},
			"held or DONE, except under the pressure of a full cache", "held or DONE.",
		},
		{
			"a risk that no plan needed", func(r *checker.Report) { r.Accepted = make([]checker.AcceptedRisk, 1) },
			"held or DONE.", "are not counted",
		},
		{
			"the replay of a plan", func(r *checker.Report) { r.Scope, r.Matrix, r.Counts.Plans = nil, nil, 1 },
			"; 1 plan, ", "-promised",
		},
		{
			"a handler that may repeat", func(r *checker.Report) {
				*r = passOfInbox()
				r.Facts, r.Counts.Unavoidable = []string{checker.RepeatsAccepted}, 109
			},
			"at least once, with 109 repeated effects, which the test accepts.", "exactly once",
		},
		{
			"a waiver", func(r *checker.Report) {
				r.Waivers = []checker.Waiver{{Invariant: model.ExclusiveClaim, Reason: "one worker"}}
			},
			`waived ExclusiveClaim ("one worker"), which allows a repeat: two workers handle the message at once`, "held or DONE.",
		},
		{
			"an accepted risk that came true", func(r *checker.Report) { r.Accepted = []checker.AcceptedRisk{{Steps: "#1"}} },
			"held or DONE, except under an accepted risk", "held or DONE.",
		},
		{
			"such a risk beside a committed effect", func(r *checker.Report) {
				committed(checker.MatrixCell{Messages: 10, Once: 10})(r)
				r.Accepted = []checker.AcceptedRisk{{Steps: "#1"}}
			},
			"10 of 10; messages that needed an accepted risk are not counted", "10 of 10.",
		},
		{
			"a message without an effect", func(r *checker.Report) { r.Matrix[0].Lost = 2 },
			"held or DONE; messages without an effect: 2.", "was lost",
		},
		{
			"a release without a list of waivers", func(r *checker.Report) { r.Unchecked[0].Why = "waived: one worker" },
			"held or DONE, except under a waiver", "held or DONE.",
		},
		{
			"no chaos tier", func(r *checker.Report) { r.Matrix = nil },
			"only the chaos tier counts effects", "exactly once",
		},
		{
			"a store that has not earned NoLostEffect", func(r *checker.Report) {
				r.Unchecked = []checker.UncheckedInvariant{{Invariant: model.NoLostEffect, Why: "a reason"}}
			},
			"not checked: NoLostEffect (a reason)", "was lost",
		},
		{
			"a plain false", func(r *checker.Report) { r.Facts = []string{"no-record=yes"} },
			"seed 0\n  Begin says false for both held and DONE. A caller that acknowledges false loses a crashed worker's message. Set ErrBusy.\n", "state",
		},
		{
			"a plain false without a lease", func(r *checker.Report) { r.Facts = []string{"no-lease=yes", "no-record=yes"} },
			"never granted", "ErrBusy",
		},
		{
			"a partial pass", func(r *checker.Report) { r.Completeness = checker.Partial },
			"10 more, but only in part", "-promised",
		},
	} {
		r := passByKey()
		c.change(&r)
		r.Upgrade()
		if text := strings.ReplaceAll(report.Summary(&r), "\n      ", " "); !strings.Contains(text, c.want) || strings.Contains(text, c.untrue) {
			t.Errorf("%s: want %q and no %q in\n%s", c.name, c.want, c.untrue, text)
		}
	}
}

// Package checker cannot import package plan, so it spells these names itself.
func TestEffectCountKnowsNamesOfPlans(t *testing.T) {
	for _, mode := range []plan.EffectMode{plan.Committed, plan.InInbox, plan.ByConsumer} {
		r := passByKey()
		r.Matrix = checker.Matrix{{EffectMode: string(mode), FaultClass: string(plan.ClassNetwork), Faults: 1, Messages: 200, Once: 200}}
		const want = "Each committed effect happened exactly once: 200 of 200; 200 of 200 under toxiproxy"
		if text := report.Summary(&r); !strings.Contains(text, want) {
			t.Errorf("%s: want %q in\n%s", mode, want, text)
		}
	}
	for _, class := range []plan.FaultClass{plan.ClassServerCrash, plan.ClassServerRestart, plan.ClassFailover} {
		r := passByKey()
		r.Facts = []string{"loses-on-crash=yes"}
		r.Scope = &checker.Scope{FaultClasses: []string{string(class)}}
		if !strings.Contains(strings.Join(r.EffectCount(), " "), "except under LosesOnCrash") {
			t.Errorf("%s cannot lose data", class)
		}
	}
}
