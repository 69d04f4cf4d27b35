package checker

import (
	"fmt"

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
	// FixIsGeneral says that the steps leave the cause open, so that Fix is only a link.
	FixIsGeneral bool `json:"fix_is_general,omitempty"`
	// NeedsRecipe says that Fix introduces a claim; see [Report.Recipe].
	NeedsRecipe bool `json:"needs_recipe,omitempty"`
	// Lines are Go code that states the known limit behind the failure. Without lines, nothing explains the failure.
	Lines []string `json:"lines,omitempty"`
	// Steps and Plan are the failure's text and its plan. The first finding has neither, because it is the report's own failure.
	Steps string `json:"steps,omitempty"`
	Plan  string `json:"plan,omitempty"`
	// Evidence belongs to Steps. It is nil in the report of an earlier release.
	Evidence *Evidence `json:"evidence,omitempty"`
	// Invariant is empty for a blocked message in the report of an earlier release.
	Invariant model.InvariantID `json:"invariant,omitempty"`
	// FurtherRows are the other rows of the table that have the same fix and the same Lines.
	FurtherRows []FurtherRow `json:"further_rows,omitempty"`
	_           struct{}
}

// FurtherRow has the steps of a red row that has no [Finding] of its own. The fields are those of a finding.
type FurtherRow struct {
	When     string    `json:"when"`
	Result   string    `json:"result"`
	Steps    string    `json:"steps"`
	Evidence *Evidence `json:"evidence"`
	_        struct{}
}

func (f Finding) in(row FurtherRow) Finding {
	f.When, f.Result = row.When, row.Result
	f.Steps, f.Evidence = row.Steps, row.Evidence
	f.Plan, f.FurtherRows = "", nil
	return f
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
