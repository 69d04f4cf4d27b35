package findings

import (
	"testing"

	"github.com/effectonce/effectonce/checker"
)

type ofHandler struct {
	replay string
	lines  []string
}

func (f ofHandler) Parts() (checker.Finding, checker.Report) {
	return checker.Finding{Lines: f.lines}, checker.Report{Scenario: "handler", Verdict: checker.Violated, Replay: f.replay}
}

func (ofHandler) WhyLast() string { return "" }

func TestRepeatableFindingLeads(t *testing.T) {
	acceptable := ofHandler{replay: "3 of 3", lines: []string{"a risk"}}
	for replay, want := range map[string]string{"1 of 1": "1 of 1", "0 of 1": acceptable.replay} {
		r := Report([]ofHandler{acceptable, {replay: replay}}, "")
		if r.Replay != want || len(r.Findings) != 2 {
			t.Errorf("beside a bug that failed %s times: %d findings, and the first failed %s times", replay, len(r.Findings), r.Replay)
		}
	}
}

// listsItself comes from a run that has numbered its only finding.
type listsItself struct{}

func (listsItself) Parts() (checker.Finding, checker.Report) {
	return checker.Finding{}, checker.Report{Verdict: checker.Violated, Findings: []checker.Finding{{}}}
}

func (listsItself) WhyLast() string { return "" }

func TestEachFindingIsListedOnce(t *testing.T) {
	r := Report([]listsItself{{}, {}}, "")
	if len(r.Findings) != 2 {
		t.Errorf("%d findings are listed, want 2", len(r.Findings))
	}
}
