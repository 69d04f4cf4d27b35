package report

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// Finding is one failure of a run that goes on past its failures.
type Finding struct {
	// When and Result are those of the finding's [Row]. They are empty in the report of an earlier release.
	When   string `json:"when,omitempty"`
	Result string `json:"result,omitempty"`
	// Needs says in which situation the failure happens. Fix is the remedy, if one is known.
	Needs string `json:"needs,omitempty"`
	Fix   string `json:"fix,omitempty"`
	// Lines are Go code that states the known limit behind the failure. Without lines, nothing explains the failure.
	Lines []string `json:"lines,omitempty"`
	// Steps and Plan are the failure's text and its plan. The first finding has neither, because it is the report's own failure.
	Steps string `json:"steps,omitempty"`
	Plan  string `json:"plan,omitempty"`
	// Evidence belongs to Steps. It is nil in the report of an earlier release.
	Evidence *Evidence `json:"evidence,omitempty"`
	// Invariant is empty for a blocked message in the report of an earlier release.
	Invariant model.InvariantID `json:"invariant,omitempty"`
	_         struct{}
}

// Evidence has a violation other than the report's own, so that the page can draw it. The fields are those of a [Report].
type Evidence struct {
	Reasons []Reason `json:"reasons"`
	History string   `json:"history"`
	_       struct{}
}

// AcceptedRisk is a risk that the test accepts, with what the run saw of it.
type AcceptedRisk struct {
	model.Acceptance
	// Seen says what happened, or that nothing did. Steps show one such case.
	Seen  string `json:"seen"`
	Steps string `json:"steps,omitempty"`
	// Evidence belongs to Steps. It is nil in the report of an earlier release.
	Evidence *Evidence `json:"evidence,omitempty"`
	// Harm is that of this case. It is empty in the report of a store.
	Harm model.Harm `json:"harm,omitempty"`
	_    struct{}
}

func (a AcceptedRisk) String() string { return fmt.Sprintf("%s: %s (%q)", a.Risk, a.Seen, a.Reason) }

// endsWithLookAt matches a text whose steps a blank line has ended already.
var endsWithLookAt = regexp.MustCompile(`\n\n  Look at .*\n$`)

// explainFindings appends the findings to the text of the report's own failure.
func (r *Report) explainFindings(verdict string) string {
	var b strings.Builder
	b.WriteString(verdict)
	for _, f := range r.Findings {
		if f.Steps != "" {
			b.WriteString("\n" + r.shownSteps(f))
		}
		hasAdvice := f.Needs != "" || (f.Fix != "" && !r.OfHandler())
		if hasAdvice && (r.OfHandler() || !endsWithLookAt.MatchString(b.String())) {
			b.WriteByte('\n')
		}
		if f.Needs != "" {
			fmt.Fprintf(&b, "  %s\n", f.Needs)
		}
		if f.Fix != "" {
			fmt.Fprintf(&b, "  Fix: %s\n", f.Fix)
		}
		for _, line := range f.Lines {
			fmt.Fprintf(&b, "      %s\n", line)
		}
	}
	if r.Table != nil && r.Verdict != Pass {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(r.Table.Lines(), "\n"))
		b.WriteString(r.rowsWithoutWayOut())
	}
	if r.AfterFindings != "" {
		fmt.Fprintf(&b, "\n%s\n", r.AfterFindings)
	}
	return b.String()
}

// shownSteps cuts a further finding down to its sentences if the report has a table. The page has its calls.
func (r *Report) shownSteps(f Finding) string {
	sentences, _, hasCalls := strings.Cut(f.Steps, "\n\n")
	if r.Table == nil || !hasCalls {
		return f.Steps
	}
	return sentences + "\n"
}
