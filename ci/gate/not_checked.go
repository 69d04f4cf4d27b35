package main

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
)

// gaps lists what a report's verdict does not cover, apart from whole invariants.
func (w *row) gaps() []string {
	r := &w.report
	gaps := slices.Clone(r.Gaps)
	if r.Verdict == checker.Violated {
		return gaps // the run stopped early, so it tried little
	}
	for _, c := range r.Matrix {
		if c.NotTried == "" {
			continue
		}
		what := "faults of the class " + c.FaultClass
		triedSameClass := func(other checker.MatrixCell) bool { return other.FaultClass == c.FaultClass && other.NotTried == "" }
		if slices.ContainsFunc(r.Matrix, triedSameClass) {
			what += " with the effect mode " + c.EffectMode
		}
		gaps = wording.AppendNew(gaps, what+": "+c.NotTried)
	}
	if c := r.Coverage; c != nil && c.Covered < c.Places {
		gaps = append(gaps, fmt.Sprintf("no fault hit %d of %d places; the report lists them", c.Places-c.Covered, c.Places))
	}
	if slices.Contains(r.Facts, checker.RepeatsAccepted) {
		gaps = append(gaps, "duplicates: the test accepts them")
	} else if r.Counts.Unavoidable > 0 {
		gaps = append(gaps, fmt.Sprintf("repeated effects that no code can prevent: %d", r.Counts.Unavoidable))
	}
	return gaps
}

// notCheckedCell names the unchecked invariants, and counts the gaps.
func (w *row) notCheckedCell() string {
	var names []string
	for _, u := range w.uncheckedInvariants() {
		names = append(names, string(u.Invariant))
	}
	if n := len(w.gaps()); n > 0 {
		names = append(names, fmt.Sprintf("not tried: %d", n))
	}
	return inlineCodes(names)
}

// scope lists how far a report's search went, and what the run measured.
func (w *row) scope() []string {
	if l := w.report.Lockstep; l != nil {
		return append([]string{l.String()}, w.report.Observed...)
	}
	if w.report.Search == nil {
		return w.report.Observed
	}
	return append([]string{w.report.Search.String()}, w.report.Observed...)
}
