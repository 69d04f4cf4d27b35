package playscenes

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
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
	// postponed is that run, as long as the kit has yet to try to confirm it.
	postponed *Outcome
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

// covers reports whether a violation is that of the finding, maybe after further causes. A finding that a risk explains covers just
// what that risk excuses.
func (f finding) covers(o *Outcome) bool {
	reason := o.Report.Reasons[0]
	if f.risk != "" || f.Invariant != reason.Invariant {
		return false
	}
	return rows.Includes(slices.Concat(causesMetBy(reason.MessageID, o.Log)), f.causes)
}

// findingOf takes the report of a confirmed violation. It offers a named risk if one explains it, and to a handler also a cell.
func (s *Series) findingOf(r checker.Report) finding {
	f := findingOf(r, s.OfHandler)
	f.When = s.inOwnWords(f.When)
	if l, err := deliverylog.Parse(r.History); err == nil && s.OfHandler {
		s.offerServiceFacts(&f, l)
	}
	return f
}

func findingOf(r checker.Report, offersCell bool) finding {
	f := finding{report: r, isConfirmed: true}
	reason := r.Reasons[0]
	if l, err := deliverylog.Parse(r.History); err == nil {
		f.Finding, f.risk = judge.KnownRisk(l)
		if f.risk == "" && offersCell {
			f.Finding, f.risk = judge.KnownCell(l)
		}
		f.causes = rowOf(reason.MessageID, l, f.risk)
		if _, ofCell := f.risk.Cell(); f.isCell() && len(ofCell) < len(f.causes) { // that line would give up another row
			f.Finding, f.risk = checker.Finding{}, ""
		}
	}
	f.Invariant = reason.Invariant
	f.When = rows.When(f.causes...)
	f.Result = reason.Wrong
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

func (s *Series) removeFindings(matches func(finding) bool) {
	s.findingsMu.Lock()
	defer s.findingsMu.Unlock()
	s.findings = slices.DeleteFunc(slices.Clone(s.findings), matches)
}

func (s *Series) knownFindings() []finding {
	s.findingsMu.Lock()
	defer s.findingsMu.Unlock()
	return s.findings
}

func (s *Series) confirmedFindings() []finding {
	return slices.DeleteFunc(slices.Clone(s.knownFindings()), func(f finding) bool { return !f.isConfirmed })
}

// isNewBeside reports whether a violation needs a row of its own. It judges the outcome again, as if the test had accepted the
// risks of the known findings.
func (o *Outcome) isNewBeside(known []finding) bool {
	o.assumeRisksOf(known)
	return o.Violated() && !slices.ContainsFunc(known, func(f finding) bool { return f.covers(o) })
}

// assumeRisksOf keeps slow work apart from other faults. It shares its cells with them, but has a row and a fix of its own.
func (o *Outcome) assumeRisksOf(known []finding) {
	for _, f := range known {
		if f.risk != "" && o.Violated() && o.Scene.hasSlowWork() == slices.Contains(f.causes, rows.SlowEndpoint) {
			o.judgeWith(deliverylog.RiskAccepted, string(f.risk))
		}
	}
}

func (s Scene) hasSlowWork() bool {
	return s.Plan != nil && slices.ContainsFunc(s.Plan.Steps, func(step plan.Step) bool { return step.InRealTime })
}

// reportOfFindings returns one report for all findings. Its verdict is the worst one that is confirmed.
func (s *Series) reportOfFindings(ending string) checker.Report {
	r := findings.Report(s.confirmedFindings(), ending)
	for _, f := range s.knownFindings() {
		if !f.isConfirmed {
			f.Needs = "One run has shown this, and the kit has not confirmed it. " + f.Needs
			f.Result = checker.RowPartial
			r.Findings = append(r.Findings, findings.WithSteps(f.Finding, &f.report))
		}
	}
	return r
}
