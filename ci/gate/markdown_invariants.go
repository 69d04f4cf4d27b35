package main

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
)

// invariants says what a team can promise of each store. Tests with the same invariants share an item. A violation ends its run
// early, so that report has none.
func invariants(rows []row) (items []string) {
	var lists []string
	tests := map[string][]string{}
	for i := range rows {
		w := &rows[i]
		lines := w.invariantLines()
		if lines == nil {
			continue
		}
		list := strings.Join(lines, "\n  - ")
		lists = wording.AppendNew(lists, list)
		tests[list] = wording.AppendNew(tests[list], w.name())
	}
	for _, list := range lists {
		items = append(items, strings.Join(tests[list], "; ")+"\n  - "+list)
	}
	return items
}

func (w *row) invariantLines() (lines []string) {
	r := &w.report
	if r.OfHandler() || r.Verdict == checker.Violated {
		return nil
	}
	var checked []string
	for _, id := range r.Checked() {
		checked = append(checked, string(id))
	}
	switch {
	case r.Verdict != checker.Pass, r.Scope == nil: // a report without a scope may be that of a single plan
	case r.Completeness == checker.Complete:
		lines = append(lines, "checked: "+inlineCodes(checked))
	default:
		lines = append(lines, "checked in part: "+inlineCodes(checked))
	}
	return append(lines, w.uncheckedInvariantLines()...)
}

// uncheckedInvariantLines has one line for each reason.
func (w *row) uncheckedInvariantLines() (lines []string) {
	var whys []string
	same := map[string][]string{}
	for _, c := range w.uncheckedInvariants() {
		if same[c.Why] == nil {
			whys = append(whys, c.Why)
		}
		same[c.Why] = append(same[c.Why], string(c.Invariant))
	}
	for _, why := range whys {
		lines = append(lines, "not checked: "+inlineCodes(same[why])+": "+inlineCode(why))
	}
	return lines
}

// uncheckedInvariants returns the invariants that were not checked, each once and without the waivers.
func (w *row) uncheckedInvariants() []checker.UncheckedInvariant {
	var cells []checker.UncheckedInvariant
	for _, c := range w.report.Unchecked {
		waived := slices.ContainsFunc(w.waivers, func(v checker.Waiver) bool { return v.Invariant == c.Invariant })
		listed := slices.ContainsFunc(cells, func(d checker.UncheckedInvariant) bool { return d.Invariant == c.Invariant })
		if !waived && !listed {
			cells = append(cells, c)
		}
	}
	return cells
}
