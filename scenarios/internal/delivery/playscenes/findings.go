package playscenes

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// A run has one finding for each cell of its table. This file tells a new finding from another case of a known one.

// finding is a failure with its report. It implements [findings.Finding].
type finding struct {
	checker.Finding
	report checker.Report
	risk   model.Risk    // that explains it; empty: none does
	causes []model.Cause // of its row
	// isConfirmed is false for a violation that one run has shown. It is never the verdict.
	isConfirmed bool
}

func (f finding) Parts() (checker.Finding, checker.Report) { return f.Finding, f.report }

func (f finding) WhyLast() string {
	if f.risk != "" {
		return ""
	}
	return "The run stopped at the first violation above, because no risk explains it."
}

func (f finding) isCell() bool {
	harm, _ := f.risk.Cell()
	return harm != ""
}

// hasExcuseFor reports whether the finding's line also accepts another one, or both have no line.
func (f finding) hasExcuseFor(other finding) bool {
	if !f.isCell() || !other.isCell() {
		return f.risk == other.risk
	}
	_, causes := f.risk.Cell()
	_, otherCauses := other.risk.Cell()
	return rows.Includes(otherCauses, causes)
}

// findingOf takes the report of a confirmed violation. It offers a named risk if one explains it.
func findingOf(r checker.Report) finding {
	f := finding{report: r, isConfirmed: true}
	if l, err := model.ParseDeliveryLog(r.History); err == nil {
		f.Finding, f.risk = checker.KnownRisk(l)
		f.causes = rowOf(l, f.risk)
	}
	f.Invariant = r.Reasons[0].Invariant
	return f
}

// findingOf offers a cell if no named risk explains the violation of a handler.
func (s *Series) findingOf(r checker.Report) finding {
	f := findingOf(r)
	l, err := model.ParseDeliveryLog(r.History)
	if f.risk != "" || !s.OfHandler || err != nil {
		return f
	}
	f.Finding, f.risk = checker.KnownCell(l)
	f.Invariant = r.Reasons[0].Invariant
	f.causes = rowOf(l, "") // a cell has the causes of one delivery, and the harm may need those of another one, too
	return f
}

// addFinding drops the findings that only add causes to the new one.
func (s *Series) addFinding(f finding) {
	s.findingsMu.Lock()
	defer s.findingsMu.Unlock()
	isReplaced := func(known finding) bool {
		if known.isConfirmed && !f.isConfirmed {
			return false
		}
		return known.Invariant == f.Invariant && f.hasExcuseFor(known) && rows.Includes(known.causes, f.causes)
	}
	s.findings = append(slices.DeleteFunc(slices.Clone(s.findings), isReplaced), f)
}

func (s *Series) addUnconfirmed(o *Outcome) {
	f := s.findingOf(o.Report)
	f.isConfirmed = false
	s.addFinding(f)
}

func (s *Series) knownFindings() []finding {
	s.findingsMu.Lock()
	defer s.findingsMu.Unlock()
	return s.findings
}

// isNew reports whether a violation needs a row of its own. A finding that a risk explains covers just what that risk excuses, so the
// outcome is judged again as if the test had accepted it. Any other finding covers the same violation after further causes.
func (s *Series) isNew(o *Outcome) bool {
	known := s.knownFindings()
	for _, f := range known {
		if f.risk != "" && o.Violated() {
			o.judgeWith(model.RiskAccepted, string(f.risk))
		}
	}
	if !o.Violated() {
		return false
	}
	met := slices.Concat(allCausesIn(o.Log))
	return !slices.ContainsFunc(known, func(f finding) bool {
		return f.risk == "" && f.Invariant == o.Report.Reasons[0].Invariant && rows.Includes(met, f.causes)
	})
}

// reportOfFindings returns one report for all findings. Its verdict is the worst one that is confirmed.
func (s *Series) reportOfFindings(ending string) checker.Report {
	confirmed := slices.DeleteFunc(slices.Clone(s.findings), func(f finding) bool { return !f.isConfirmed })
	r := findings.Report(confirmed, ending)
	for _, f := range s.findings {
		if !f.isConfirmed {
			f.Needs = "One run has shown this, and the kit has not confirmed it. " + f.Needs
			f.Steps = f.report.Explain()
			f.Plan = f.report.Plan
			r.Findings = append(r.Findings, f.Finding)
		}
	}
	return r
}
