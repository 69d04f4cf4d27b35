package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
)

// sameFailure reports whether two runs of one test have gone wrong in the same way. Their sentences may differ, because each seed
// has its own plans.
func sameFailure(a, b *row) bool {
	x, y := &a.report, &b.report
	bothViolated := x.Verdict == checker.Violated && y.Verdict == checker.Violated
	hasFailedShards := len(a.failed)+len(b.failed) > 0
	if !bothViolated || len(x.Reasons) == 0 || hasFailedShards {
		return false
	}
	return testOf(x) == testOf(y) && slices.EqualFunc(x.Reasons, y.Reasons, func(r, s checker.Reason) bool {
		return r.Invariant == s.Invariant && r.Wrong == s.Wrong && r.Advice == s.Advice
	})
}

// foldFailures keeps the first row of each failure, and moves the others into its [row.repeats].
func foldFailures(rows []row) (folded []row) {
	for _, w := range rows {
		first := slices.IndexFunc(folded, func(known row) bool { return sameFailure(&known, &w) })
		if first < 0 {
			folded = append(folded, w)
			continue
		}
		folded[first].repeats = append(folded[first].repeats, w)
	}
	return folded
}

const shownSeeds = 3

func (w *row) seedsCell() string {
	seeds := []string{strconv.FormatUint(w.report.Seed, 10)}
	for i := range w.repeats {
		seeds = wording.AppendNew(seeds, strconv.FormatUint(w.repeats[i].report.Seed, 10))
	}
	if more := len(seeds) - shownSeeds; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(seeds[:shownSeeds], ", "), more)
	}
	return strings.Join(seeds, ", ")
}

// listRepeats lists the other reports with the same failure. A different sentence may mean a different bug, so each new one is
// printed.
func (w *row) listRepeats(b *strings.Builder) {
	if len(w.repeats) == 0 {
		return
	}
	b.WriteString("\nThe same failure is in these reports:\n\n")
	printed := []string{sentence(&w.report.Reasons[0])}
	for i := range w.repeats {
		r := &w.repeats[i].report
		fmt.Fprintf(b, "- %s, seed %d", inlineCode(w.repeats[i].path), r.Seed)
		if text := sentence(&r.Reasons[0]); !slices.Contains(printed, text) {
			printed = append(printed, text)
			b.WriteString(": " + inlineCode(text))
		}
		b.WriteString("\n")
	}
}
