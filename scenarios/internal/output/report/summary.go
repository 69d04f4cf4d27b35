package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Summary is the text of a passed test, for a reviewer. The page has the bounds of the search, the measurements and all gaps.
func Summary(r *checker.Report) string {
	summarize := summaryOfStore
	if r.OfHandler() {
		summarize = summaryOfHandler
	}
	lines := summarize(r)
	for i, line := range lines {
		lines[i] = strings.ReplaceAll(line, "\n", " ") // a doubt can quote an error
	}
	return strings.Join(lines, "\n  ") + "\n"
}

// wrapped breaks each text, so that it fits 100 columns after the indentation of go test and of the summary.
func wrapped(texts ...[]string) (lines []string) {
	const width, hanging = 86, "    "
	for _, text := range slices.Concat(texts...) {
		indent := ""
		for _, line := range wording.Wrap(text, width) {
			lines = append(lines, indent+line)
			indent = hanging
		}
	}
	return lines
}

func summaryOfHandler(r *checker.Report) []string {
	noun := "message"
	if r.Scenario == string(plan.Relay) {
		noun = "event"
	}
	amounts := wording.Counted(r.Counts.Keys, noun) + ", " + wording.Counted(r.Counts.Faults, "fault")
	return slices.Concat(
		[]string{fmt.Sprintf("%s; %s, seed %d%s", verdict(r), amounts, r.Seed, replays(r))},
		wrapped(whyPartial(r), sentences([]string{r.Outcome()})),
		r.Table.Lines(),
		wrapped(measured(r), caveats(r), allowed(r), worthAdding(r), labelled("not tried: ", notTried(r, nil))),
	)
}

// verdict begins the first line.
func verdict(r *checker.Report) string {
	words := []string{string(r.Verdict)}
	if r.Completeness != "" {
		words = append(words, string(r.Completeness))
	}
	if n := len(r.Accepted); n > 0 {
		words = append(words, fmt.Sprint("accepted risks: ", n))
	}
	return r.Store + ": " + strings.Join(words, ", ")
}

// replays continues the first line if plans of earlier runs have passed.
func replays(r *checker.Report) (text string) {
	if runs := passedReplays(r); runs > 0 {
		text += fmt.Sprintf("; the plan passed %d of %d times", runs, runs)
	}
	kept := slices.DeleteFunc(slices.Clone(r.HandWritten), func(name string) bool { return !strings.HasPrefix(name, "testdata") })
	if len(kept) > 0 {
		text += fmt.Sprint("; kept plans that passed: ", len(kept))
	}
	return text
}

// whyPartial names one reason why the pass is partial.
func whyPartial(r *checker.Report) []string {
	if len(r.Shortfalls) == 0 {
		return nil
	}
	reasons := slices.Concat(note.Texts(r, note.Probed), note.Texts(r, note.Cause))
	reasons = append(reasons, briefly(r, mainShortfall(r)))
	line := "partial: " + strings.Join(reasons, "; ")
	if more := len(r.Shortfalls) - 1; more > 0 {
		line += fmt.Sprintf("; report.html has %d more", more)
	}
	return []string{line}
}

// mainShortfall prefers one that a longer run would still have.
func mainShortfall(r *checker.Report) checker.Shortfall {
	lasting := slices.IndexFunc(r.Shortfalls, func(s checker.Shortfall) bool { return r.KindOf(s) != checker.WorkMissing })
	return r.Shortfalls[max(lasting, 0)]
}

func briefly(r *checker.Report, s checker.Shortfall) string {
	for _, n := range r.Notes {
		if n.Text == s.What && n.Brief != "" {
			return n.Brief
		}
	}
	return s.What
}

// measured has the lease, for which a crash blocks a message, and the dedup window.
func measured(r *checker.Report) []string {
	times := note.Texts(r, note.Measured)
	if times == nil {
		return nil
	}
	return []string{"measured " + strings.Join(times, "; ")}
}

// caveats are the observations that narrow what a pass seems to prove.
func caveats(r *checker.Report) []string {
	return slices.Concat(note.Texts(r, note.Choice), note.Texts(r, note.Caveat))
}

func labelled(label string, texts []string) (lines []string) {
	for _, text := range texts {
		lines = append(lines, label+text)
	}
	return lines
}

// allowed has a line for each accepted risk that the table lacks, for each stated fact and each waiver, and one for late
// workers that the contract allows.
func allowed(r *checker.Report) (lines []string) {
	for _, risk := range r.Accepted {
		isInTable := slices.ContainsFunc(r.Table, func(row checker.Row) bool { return row.Accepted.Risk == risk.Risk })
		if !isInTable {
			lines = append(lines, "accepted "+risk.String())
		}
	}
	for _, fact := range r.Stated {
		lines = append(lines, "stated "+fact.Line)
	}
	for _, w := range r.Waivers {
		lines = append(lines, fmt.Sprintf("waived %s (%q), which allows %s", w.Invariant, w.Reason, w.Invariant.Harm()))
	}
	completesByKey := slices.ContainsFunc(r.Facts, func(fact string) bool { return strings.HasPrefix(fact, "completes-by-key=") })
	if r.Counts.AcceptedFromOthers > 0 && completesByKey {
		lines = append(lines, fmt.Sprintf("CompletesByKey allowed a late worker to complete its successor's message, in %d of %d tries",
			r.Counts.AcceptedFromOthers, r.Counts.CompletedByOthers))
	}
	return lines
}

// notTried names the gaps that a reader would not expect, and counts the others. It begins with the given names.
func notTried(r *checker.Report, names []string) (lines []string) {
	others := len(r.Gaps)
	for _, n := range r.Notes {
		if n.Kind != note.Untested {
			continue
		}
		others--
		if n.Brief != "" {
			names = append(names, n.Brief)
		} else {
			lines = append(lines, n.Text)
		}
	}
	summary := "see the report"
	if names != nil {
		summary = strings.Join(names, ", ") + andMore(others)
	}
	if path := fileOf(r, pageFile); path != "" {
		return append(lines, summary+"; "+fileURL(path))
	}
	return append(lines, summary+"; EFFECTONCE_OUT=folder writes the report")
}
