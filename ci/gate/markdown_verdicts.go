package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// maxCauseChars cuts the cause of a failure in the overview. The details have all of it.
const maxCauseChars = 300

// verdicts has a list item for each row. Failures come first, because the end of a long list is folded.
func verdicts(rows []row, details func(*row) []string) (items []string) {
	for _, w := range failuresFirst(rows) {
		items = append(items, strings.Join(slices.Concat([]string{w.headline()}, details(&w)), "\n  - "))
	}
	return items
}

func failuresFirst(rows []row) []row {
	var failed, passed []row
	for _, w := range rows {
		if w.outcome == pass {
			passed = append(passed, w)
		} else {
			failed = append(failed, w)
		}
	}
	return slices.Concat(failed, passed)
}

func (w *row) headline() string {
	line := w.name() + ": " + w.verdict()
	if n := len(w.repeats); n > 0 {
		line += fmt.Sprintf(" in %d runs", n+1)
	}
	if w.outcome != outcomeOf(w.report.Verdict) {
		line += " under the gate's rules; the test's own verdict is " + string(w.report.Verdict)
	}
	if w.outcome == pass && slices.ContainsFunc(w.report.Table, checker.Row.MayRepeat) {
		line += ", may repeat"
	}
	if n := len(w.report.Accepted); n > 0 {
		line += fmt.Sprint(", accepted risks: ", n)
	}
	if n := len(w.report.Stated); n > 0 {
		line += fmt.Sprint(", stated lines: ", n)
	}
	if n := len(w.waivers); n > 0 {
		line += fmt.Sprint(", waivers: ", n)
	}
	return line
}

func (w *row) verdict() string {
	switch {
	case w.outcome != pass:
		return "**" + w.outcome.String() + "**"
	case w.isOutdated:
		return "pass, **skipped since**"
	case w.report.Completeness != "":
		return "pass, " + string(w.report.Completeness)
	}
	return "pass"
}

// findings has the headline of each finding. A pass has none.
func (w *row) findings() (lines []string) {
	if w.report.Verdict == checker.Pass {
		return nil
	}
	for _, f := range w.report.NumberedFindings() {
		if f.Title() != "" {
			lines = append(lines, inlineCode(fmt.Sprintf("%d) %s", f.Number, cut(f.Title(), maxCauseChars))))
		}
	}
	if lines == nil {
		return w.evidence()
	}
	return lines
}

// evidence is the effect count of a pass, or the cause of a failure.
func (w *row) evidence() []string {
	r := &w.report
	if r.Verdict == checker.Pass {
		return r.EffectCount() // it quotes no text of the report, so it needs no escapes
	}
	for i := range w.failed {
		if shard := &w.failed[i]; shard.report.Verdict == r.Verdict {
			return shard.evidence()
		}
	}
	switch {
	case len(r.Reasons) > 0:
		first := &r.Reasons[0]
		return []string{inlineCode(string(first.Invariant)) + ": " + inlineCode(cut(sentence(first), maxCauseChars))}
	case r.Limit != "":
		return []string{inlineCode(cut(r.Limit, maxCauseChars))}
	}
	return nil
}
