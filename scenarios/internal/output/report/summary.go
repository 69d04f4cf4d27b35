package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

const summaryLines = 6

// Summary is the text of a passed test, for a reviewer. The page has the bounds of the search, the measurements and all gaps.
func Summary(r *checker.Report) string {
	before := slices.Concat([]string{headline(r)}, whyPartial(r))
	shown := slices.Concat([]string{outcome(r)}, survived(r))
	after := slices.Concat(accepted(r), worthAdding(r), []string{pointToPage(r)})
	if len(before)+len(shown)+len(after) > summaryLines {
		shown = []string{strings.Join(shown, "; ")}
	}
	lines := slices.Concat(before, shown, after)
	for i, line := range lines {
		lines[i] = strings.ReplaceAll(line, "\n", " ") // a doubt can quote an error
	}
	return strings.Join(lines, "\n  ") + "\n"
}

func headline(r *checker.Report) string {
	words := []string{string(r.Verdict)}
	if r.Completeness != "" {
		words = append(words, string(r.Completeness))
	}
	if n := len(r.Accepted); n > 0 {
		words = append(words, fmt.Sprint("accepted risks: ", n))
	}
	words = append(words, fmt.Sprintf("%d plans, %d faults", r.Counts.Plans, r.Counts.Faults))
	parts := []string{r.Store + ": " + strings.Join(words, ", ")}
	if runs, again := strings.CutPrefix(r.Replay, "0 of "); again {
		parts = append(parts, fmt.Sprintf("the plan passed %s of %s times", runs, runs))
	}
	kept := slices.DeleteFunc(slices.Clone(r.HandWritten), func(name string) bool { return !strings.HasPrefix(name, "testdata") })
	if len(kept) > 0 {
		parts = append(parts, fmt.Sprint("kept plans that passed: ", len(kept)))
	}
	return fmt.Sprintf("%s; seed %d", strings.Join(parts, "; "), r.Seed)
}

// searchBound is how a shortfall names a bound of the search.
var searchBound = regexp.MustCompile(` \d+ preemptions?, \d+ faults?`)

// whyPartial prefers a shortfall that more time does not mend.
func whyPartial(r *checker.Report) []string {
	if len(r.Shortfalls) == 0 {
		return nil
	}
	first := max(0, slices.IndexFunc(r.Shortfalls, func(s checker.Shortfall) bool { return !needsTime(s) }))
	line := "partial: " + searchBound.ReplaceAllString(r.Shortfalls[first].What, "")
	if more := len(r.Shortfalls) - 1; more > 0 {
		line += fmt.Sprintf("; the page has %d more", more)
	}
	return []string{line}
}

func needsTime(s checker.Shortfall) bool { return s.Tier != "" }

// outcome also names the harm that a store's run has seen without failing.
func outcome(r *checker.Report) string {
	if r.OfHandler() {
		return r.Outcome()
	}
	parts := []string{"the checked invariants held"}
	switch {
	case len(r.Doubts) > 0:
		parts[0] = "no bug was proved but doubts remain"
	case len(r.Accepted) > 0:
		parts[0] += " unless an accepted risk came true"
	}
	var broken, unsafe []string
	for _, u := range r.Unchecked {
		if u.Broken > 0 {
			broken = append(broken, fmt.Sprintf("%s (%d times of %d)", u.Invariant, u.Broken, u.Of))
		}
	}
	for _, c := range r.Matrix {
		if c.Extra+c.Lost > 0 && !slices.Contains(unsafe, c.EffectMode) {
			unsafe = append(unsafe, c.EffectMode)
		}
	}
	if broken != nil {
		parts = append(parts, "not promised, and violated: "+strings.Join(broken, ", "))
	}
	if unsafe != nil {
		parts = append(parts, "effects without a guarantee were repeated or lost: "+strings.Join(unsafe, ", "))
	}
	return strings.Join(parts, "; ")
}

func accepted(r *checker.Report) []string {
	var risks []string
	for _, a := range r.Accepted {
		risks = append(risks, a.String())
	}
	for _, w := range r.Waivers {
		risks = append(risks, fmt.Sprintf("%s: waived (%q)", w.Invariant, w.Reason))
	}
	if risks == nil {
		return nil
	}
	return []string{"accepted " + strings.Join(risks, "; ")}
}

func pointToPage(r *checker.Report) string {
	const has = "the page lists what ran and what was not checked"
	if path := fileOf(r, pageFile); path != "" {
		return has + ": " + fileURL(path)
	}
	return has + "; EFFECTONCE_OUT=folder writes it"
}
