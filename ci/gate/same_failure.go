package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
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

// faults counts the injected faults. The report of a handler, a loop or a relay leaves out the faults of a failed plan, so those
// are counted in its log.
func (w *row) faults() int {
	if w.report.Verdict == checker.Pass && w.report.Counts.ChaosFaults > 0 {
		return w.report.Counts.ChaosFaults // as in the effect count
	}
	n := w.report.Counts.Faults
	if w.shards == 0 {
		return n + uncountedFaults(&w.report)
	}
	for i := range w.failed {
		n += uncountedFaults(&w.failed[i].report)
	}
	return n
}

func uncountedFaults(r *checker.Report) (n int) {
	if r.Verdict != checker.Violated || r.Counts.Faults > 0 {
		return 0
	}
	l, err := deliverylog.Parse(r.History)
	if err != nil {
		return 0 // it is the history of a store
	}
	for _, e := range l.Events {
		if e.What.IsFault() && e.Detail != deliverylog.EndOfTest {
			n++
		}
	}
	return n
}
