// Package findings lets a test go on past a failure. A known limit or risk must not hide a bug. So after a finding that one
// explains, the test begins again as if it had stated that limit, and reports all findings together.
package findings

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// most bounds the findings of one test, because each costs a whole run.
const most = 5

// FailedFast ends the report of a test that does not go on.
const FailedFast = "The run stopped there because of -failfast, so the code may have further bugs."

// Finding is a failure of a test. Each kind of test has its own type for it.
type Finding interface {
	// Parts returns what the failure needs, and its report.
	Parts() (checker.Finding, checker.Report)
	// WhyLast is a sentence if the test cannot go on past the finding. Otherwise it is empty.
	WhyLast() string
}

// Test is a test that can run again.
type Test[F Finding] interface {
	// RunPast runs the test as if it had stated what explains the latest finding. If that run has no further finding, ending says
	// how it has ended.
	RunPast(ctx context.Context, latest F, soFar []F) (next F, ending string)
	// Add adds a finding to the list.
	Add(soFar []F, next F) []F
}

// GoOn returns all findings, and a sentence about the rest of the run.
func GoOn[F Finding](ctx context.Context, test Test[F], first F) (found []F, ending string) {
	found = []F{first}
	latest := first
	for latest.WhyLast() == "" {
		if len(found) == most {
			return found, fmt.Sprintf("The run stopped at %d findings.", most)
		}
		latest, ending = test.RunPast(ctx, latest, found)
		if ending != "" {
			return found, ending
		}
		found = test.Add(found, latest)
	}
	return found, latest.WhyLast()
}

// Report returns one report for all findings. Those that nothing explains come first, and then the other violations.
func Report[F Finding](found []F, ending string) checker.Report {
	found = slices.SortedStableFunc(slices.Values(found), func(a, b F) int { return cmp.Compare(rank(a), rank(b)) })
	_, report := found[0].Parts()
	report.AfterFindings = ending
	report.Findings = nil // a later run may have listed its own finding
	for i, f := range found {
		finding, own := f.Parts()
		if i > 0 { // the report itself shows the steps of the first one
			finding = WithSteps(finding, &own)
		}
		report.Findings = append(report.Findings, finding)
	}
	return report
}

// WithSteps returns a finding that can stand in the report of another one.
func WithSteps(f checker.Finding, own *checker.Report) checker.Finding {
	f.Steps = own.Explain()
	f.Plan = own.Plan
	f.Evidence = EvidenceOf(own)
	return f
}

// EvidenceOf returns nil for a report without a violation.
func EvidenceOf(r *checker.Report) *checker.Evidence {
	if len(r.Reasons) == 0 {
		return nil
	}
	return &checker.Evidence{Reasons: r.Reasons, History: r.History}
}

func rank(f Finding) int {
	finding, report := f.Parts()
	neverFailedAgain := strings.HasPrefix(report.Replay, "0 of ")
	switch {
	case report.OfHandler() && neverFailedAgain: // only a rerun has the lines of code, and only the first plan is kept
		return 2
	case finding.Lines == nil: // no line of the test would accept it
		return 0
	case report.Verdict == checker.Violated:
		return 1
	}
	return 2
}
