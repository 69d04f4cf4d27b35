package checker_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// The gate and other programs read these fields. Adding a field is fine, removing or renaming one breaks them.
func TestReportKeepsItsJSONFields(t *testing.T) {
	r := checker.Report{
		Scenario: "s", Limit: "l", Bounds: []checker.Bound{{}}, Reached: map[string]int{"m": 1}, MissedSituations: []string{"m"},
		Reasons: []checker.Reason{{Operations: []int{1}}}, Unchecked: []checker.UncheckedInvariant{{Broken: 1, Of: 2}}, Facts: []string{"f"},
		Capabilities: []string{"c"}, Missing: []string{"m"}, Plan: "p", History: "h", Replay: "r", Kept: "k", HandWritten: []string{"n"}, Coverage: &checker.Coverage{Missing: []checker.FaultPlace{{Request: 2}}, Rows: []checker.CoverageRow{{}}}, Files: []string{"f"}, Matrix: checker.Matrix{{NotTried: "n"}},
	}
	text, err := json.Marshal(&r)
	if err != nil {
		t.Fatal(err)
	}
	var tree any
	if err := json.Unmarshal(text, &tree); err != nil {
		t.Fatal(err)
	}
	got := fieldNames("", tree)
	want := strings.Fields(`schema store scenario verdict limit seed plan history replay kept files named coverage coverage.places
		coverage.covered coverage.missing coverage.missing.operation coverage.missing.state coverage.missing.fault coverage.missing.request
		coverage.rows coverage.rows.operation coverage.rows.state coverage.rows.covered coverage.rows.of facts capabilities missing missed
		reasons reasons.invariant reasons.statement reasons.consumer reasons.message_id reasons.sentence reasons.wrong
		reasons.guilty reasons.operations not_promised not_promised.invariant not_promised.why
		not_promised.broken not_promised.of
		counts counts.plans counts.distinct_plans counts.operations counts.keys counts.claims counts.takeovers
		counts.stale_calls counts.unknown_outcomes counts.unseen_replies counts.faults counts.keys_by_porcupine
		counts.overlapped_pairs counts.completions_by_key_of_others counts.completions_by_key_of_others_accepted
		counts.redeliveries_after_window counts.redeliveries_after_window_repeated
		effects effects.none effects.once effects.more effects.amount effects.expected effects.extra
		matrix matrix.style matrix.class matrix.not_tried matrix.promised matrix.plans matrix.messages matrix.troubles
		matrix.lost matrix.dead matrix.once matrix.repeated matrix.extra matrix.reversed
		bounds bounds.what bounds.plans bounds.below reached reached.m`)
	for _, name := range want {
		if !slices.Contains(got, name) {
			t.Errorf("the report has lost the field %q", name)
		}
	}
	for _, name := range got {
		if !slices.Contains(want, name) {
			t.Errorf("new field %q: add it to this list", name)
		}
	}
}

func fieldNames(under string, tree any) []string {
	var all []string
	switch tree := tree.(type) {
	case map[string]any:
		for name, value := range tree {
			all = append(all, under+name)
			all = append(all, fieldNames(under+name+".", value)...)
		}
	case []any:
		for _, value := range tree {
			all = append(all, fieldNames(under, value)...)
		}
	}
	return all
}

// Another program may have written the report.
func TestReportWithUnreadableHistoryIsExplained(t *testing.T) {
	r := checker.Report{Verdict: checker.Violated, History: "cut", Reasons: []checker.Reason{{
		Invariant: model.DoneStaysDone, Statement: "s", Consumer: "c", MessageID: "m", Sentence: "so", WrongOperation: 9, Operations: []int{-1, 0, 9},
	}}}
	if got := r.Explain(); !strings.HasPrefix(got, "violated invariant DoneStaysDone: s\n") || !strings.HasSuffix(got, "(consumer \"c\", message \"m\")\n\n   so\n") || !strings.Contains(got, "cannot be read") {
		t.Errorf("%s", got)
	}
	r.History = (&history.History{Store: "s"}).Print()
	if got := r.Explain(); !strings.HasPrefix(got, "violated invariant DoneStaysDone") {
		t.Errorf("%s", got)
	}
}
