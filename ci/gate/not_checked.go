package main

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
)

// gaps lists what a report's verdict does not cover, apart from whole invariants.
func (w *row) gaps() []string {
	r := &w.report
	all := slices.Clone(r.Gaps)
	if r.Verdict == checker.Violated {
		return all // the run stopped early, so it tried little
	}
	for _, c := range r.Matrix {
		if c.NotTried == "" {
			continue
		}
		what := "faults of the class " + c.FaultClass
		if slices.ContainsFunc(r.Matrix, func(d checker.MatrixCell) bool { return d.FaultClass == c.FaultClass && d.NotTried == "" }) {
			what += " with the effect mode " + c.EffectMode
		}
		all = appendNew(all, what+": "+c.NotTried)
	}
	if c := r.Coverage; c != nil && c.Covered < c.Places {
		all = append(all, fmt.Sprintf("no fault hit %d of %d places; the report lists them", c.Places-c.Covered, c.Places))
	}
	if slices.Contains(r.Facts, checker.RepeatsAccepted) {
		all = append(all, "duplicates: the test accepts them")
	} else if r.Counts.Unavoidable > 0 {
		all = append(all, fmt.Sprintf("repeated effects that were forgiven as unavoidable: %d", r.Counts.Unavoidable))
	}
	return all
}

// notCheckedCell names the unchecked invariants, and counts the gaps.
func (w *row) notCheckedCell() string {
	var names []string
	for _, u := range w.uncheckedInvariants() {
		names = append(names, string(u.Invariant))
	}
	if n := len(w.gaps()); n > 0 {
		names = append(names, fmt.Sprintf("gaps: %d", n))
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
