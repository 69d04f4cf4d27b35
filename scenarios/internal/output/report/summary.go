package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// A summary has half a screen. What does not fit is counted, and stands on the page.
const (
	summaryRows     = 14
	summaryColumns  = 120
	shownShortfalls = 2
)

// Summary is the text of a passed test: whether it is complete, what it has covered, and what to add next.
func Summary(r *checker.Report) string {
	head, covered, next := storeSummary(r)
	if r.OfHandler() {
		head, covered, next = handlerSummary(r)
	}
	if runs, again := strings.CutPrefix(r.Replay, "0 of "); again {
		covered = slices.Insert(covered, 0, fmt.Sprintf("the plan passed %s of %s times", runs, runs))
	}
	if kept := slices.DeleteFunc(slices.Clone(r.HandWritten), func(name string) bool { return !strings.HasPrefix(name, "testdata") }); len(kept) > 0 {
		covered = append(covered, fmt.Sprint("kept plans that passed: ", len(kept)))
	}
	if n := len(r.Accepted); n > 0 {
		head = fmt.Sprintf("accepted risks: %d, %s", n, head)
	}
	head = fmt.Sprintf("%s: %s, %s; seed %d", r.Store, verdictOf(r), head, r.Seed)
	top, gaps := slices.Concat([]string{head}, shortfalls(r), accepted(r), covered), notChecked(r)

	// The first gap and the first measurement come before the second ones.
	var shownGaps, shownFacts []string
	fits := func(gaps, facts []string) bool {
		return rowsOf(slices.Concat(top, joined(facts), gaps, next, []string{rest(r, len(gaps))})) <= summaryRows
	}
	for i := range max(len(gaps), len(r.Observed)) {
		if i < len(gaps) && (i == 0 || fits(append(slices.Clip(shownGaps), gaps[i]), shownFacts)) {
			shownGaps = append(shownGaps, gaps[i])
		}
		if i < len(r.Observed) && (i == 0 || fits(shownGaps, append(slices.Clip(shownFacts), r.Observed[i]))) {
			shownFacts = append(shownFacts, r.Observed[i])
		}
	}
	last := rest(r, len(gaps)-len(shownGaps))
	return strings.Join(slices.Concat(top, joined(shownFacts), shownGaps, next, []string{last}), "\n  ") + "\n"
}

func accepted(r *checker.Report) (lines []string) {
	for _, a := range r.Accepted {
		lines = append(lines, "accepted "+a.String())
	}
	return lines
}

// StepsInDoubt draws the first withdrawn violation that a doubt or the limit tells of. The page has all of them.
func StepsInDoubt(r *checker.Report) string {
	doubts := strings.Join(r.Doubts, "\n") + r.Limit
	for i := range r.Withdrawn {
		if w := &r.Withdrawn[i]; r.Verdict != checker.Violated && strings.Contains(doubts, w.Reason.Sentence) {
			return "\n" + w.Explain()
		}
	}
	return ""
}

func rowsOf(lines []string) (rows int) {
	for _, line := range lines {
		rows += 1 + (len(line)+1)/summaryColumns
	}
	return rows
}

// joined puts short texts on one line.
func joined(texts []string) (lines []string) {
	for _, text := range texts {
		if last := len(lines) - 1; last >= 0 && rowsOf([]string{lines[last] + "; " + text}) == rowsOf(lines[last:]) {
			lines[last] += "; " + text
		} else {
			lines = append(lines, text)
		}
	}
	return lines
}

// rest says what only the page has, and how to get it.
func rest(r *checker.Report, gaps int) string {
	has := "the page has all that ran and was measured"
	if gaps > 0 {
		has = fmt.Sprintf("not checked: %d more. The page lists them, and all that ran and was measured", gaps)
	}
	if path := fileOf(r, pageFile); path != "" {
		return has + ": " + fileURL(path)
	}
	return has + "; EFFECTONCE_OUT=folder writes it"
}

func verdictOf(r *checker.Report) string {
	if r.Completeness == "" {
		return string(r.Verdict)
	}
	return fmt.Sprintf("%s, %s", r.Verdict, r.Completeness)
}

// shortfalls begins with those that more time does not mend.
func shortfalls(r *checker.Report) (lines []string) {
	needsTime := func(s checker.Shortfall) bool { return s.Tier != "" }
	all := slices.DeleteFunc(slices.Clone(r.Shortfalls), needsTime)
	all = append(all, slices.DeleteFunc(slices.Clone(r.Shortfalls), func(s checker.Shortfall) bool { return !needsTime(s) })...)
	for _, s := range all[:min(len(all), shownShortfalls)] {
		lines = append(lines, "partial: "+s.What)
	}
	if more := len(all) - shownShortfalls; more > 0 {
		lines[len(lines)-1] += fmt.Sprintf("; the page has %d more", more)
	}
	if slices.ContainsFunc(all, needsTime) && r.Shard == "" {
		lines = append(lines, "scenarios.Complete() or EFFECTONCE_COMPLETE=1 takes the time for all tiers and classes that the test has chosen")
	}
	return lines
}

// byOption finds a gap that an option closes.
var byOption = regexp.MustCompile(`\(option (\w+)\)$`)

func handlerSummary(r *checker.Report) (head string, covered, next []string) {
	c := &r.Counts
	head = fmt.Sprintf("%d plans (%d scenes, %d random), %d messages, %d deliveries, %d faults",
		c.Plans, len(r.HandWritten), r.RandomPlans[string(plan.Concurrent)], c.Keys, c.Operations, c.Faults)
	if covered = []string{r.Outcome()}; r.Search != nil {
		covered = append(covered, "searched: "+r.Search.String())
	}
	var options []string
	for _, gap := range r.Gaps {
		if found := byOption.FindStringSubmatch(gap); found != nil && !slices.Contains(options, found[1]) {
			options = append(options, found[1])
		}
	}
	if options != nil {
		next = []string{"not checked without these options, so add those that apply: " + strings.Join(options, ", ")}
	}
	return head, covered, next
}

func storeSummary(r *checker.Report) (head string, covered, next []string) {
	head = fmt.Sprintf("%d plans (%d distinct), %d operations, %d faults", r.Counts.Plans, r.Counts.Distinct, r.Counts.Operations, r.Counts.Faults)
	covered = []string{fmt.Sprintf("facts: %s; capabilities: %s", target.OrNone(r.Facts), target.OrNone(r.Capabilities))}
	if r.Search != nil {
		covered = append(covered, "pair search: "+r.Search.String())
	}
	if r.Lockstep != nil {
		covered = append(covered, "lockstep: "+r.Lockstep.String())
	}
	var classes, unsafe []string
	for _, c := range r.Matrix {
		if c.NotTried == "" && c.Messages > 0 && !slices.Contains(classes, c.FaultClass) {
			classes = append(classes, c.FaultClass)
		}
		if c.Extra+c.Lost > 0 && !slices.Contains(unsafe, c.EffectMode) {
			unsafe = append(unsafe, c.EffectMode)
		}
	}
	if classes != nil {
		covered = append(covered, "effects counted under: "+strings.Join(classes, ", "))
	}
	if unsafe != nil {
		covered = append(covered, "these kinds of effect have no guarantee, and were repeated or lost: "+strings.Join(unsafe, ", "))
	}
	if len(r.Missing) > 0 {
		next = []string{"not checked without these interfaces, so add those that your store has: " + strings.Join(r.Missing, ", ")}
	}
	return head, covered, next
}

// notChecked has one line for each reason, apart from the options. What the code or its server cannot have comes last.
func notChecked(r *checker.Report) (lines []string) {
	for _, gap := range r.Gaps {
		if !r.OfHandler() || !byOption.MatchString(gap) {
			lines = append(lines, "not checked: "+gap)
		}
	}
	if r.Reached[run.UnknownProtocol] > 0 {
		lines = slices.Insert(lines, 0, "the proxy does not know the server's protocol: it takes a pause for the end of a request, and a handshake for a request")
	}
	var reasons []string
	names := map[string][]string{}
	add := func(name, why string) {
		if names[why] == nil {
			reasons = append(reasons, why)
		}
		if !slices.Contains(names[why], name) {
			names[why] = append(names[why], name)
		}
	}
	for _, u := range r.Unchecked {
		if u.Of > 0 {
			lines = slices.Insert(lines, 0, fmt.Sprintf("not checked: %s (%s; violated %d times of %d)", u.Invariant, u.Why, u.Broken, u.Of))
		} else {
			add(string(u.Invariant), u.Why)
		}
	}
	for _, c := range r.Matrix {
		// A class that ran with another kind of effect counts as tried.
		if !slices.ContainsFunc(r.Matrix, func(d checker.MatrixCell) bool { return d.FaultClass == c.FaultClass && d.NotTried == "" }) {
			add(c.FaultClass, c.NotTried)
		}
	}
	for _, why := range reasons {
		lines = append(lines, fmt.Sprintf("not checked: %s (%s)", strings.Join(names[why], ", "), why))
	}
	return lines
}
