package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// summary begins with each test's verdict and with the reasons for the exit code. The rest is folded. The end of a long summary is
// cut, so the folds about failures come before those about passes.
func (r *result) summary(to medium) *summary {
	s := &summary{}
	fmt.Fprintf(&s.overview, "# effectonce: %s\n", r.outcome)
	if len(r.unused) > 0 {
		fmt.Fprintf(&s.overview, "\n**These are off:**\n%s", bullets(codeLines(r.unused)))
	}
	fmt.Fprintf(&s.overview, "\n%s\n", r.countOutcomes())
	shown := foldFailures(r.rows)
	var failures strings.Builder
	for i := range shown {
		shown[i].failure(&failures)
	}
	s.fold("The failures, and how to run them again", failures.String())
	var furtherTests []string
	if to == forTerminal {
		s.overview.WriteString(bullets(verdicts(shown, (*row).findings)))
	} else {
		furtherTests = s.list(verdicts(shown, (*row).evidence), maxVerdictLines)
	}
	s.section("Missing or unreadable reports", codeLines(r.unusable))
	s.section("Skipped tests", r.skips.markdown())
	objections := r.each(func(w *row) []string { return codeLines(w.objections) })
	s.section("Rules that are not met", slices.Concat(codeLines(r.expired), codeLines(r.forbiddenSkips), objections))
	s.section("Remarks", r.each(func(w *row) []string { return w.remarks }))
	if r.baseline != nil {
		r.baseline.addTo(s)
	}
	if to == forMarkdown {
		section(&s.overview, "Invariants of the stores", invariants(shown))
	}

	s.foldItems("Tests", furtherTests)
	s.fold("Harm by cause", tablesOfHarm(failuresFirst(shown)))
	s.fold("What ran, and what was not checked", r.coverage(shown))
	return s
}

// tablesOfHarm has the table with which each test has ended.
func tablesOfHarm(shown []row) string {
	var b strings.Builder
	for i := range shown {
		lines := shown[i].report.Table.Lines()
		if lines != nil {
			fmt.Fprintf(&b, "\n### %s\n\n%s", shown[i].name(), codeBlock(strings.Join(lines, "\n")))
		}
	}
	return b.String()
}

// coverage has a table of the reports, and a section for each kind of limit.
func (r *result) coverage(shown []row) string {
	if len(shown) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\n")
	table(&b, shown)
	section(&b, "What a complete pass still needs", r.each((*row).shortfallLines))
	if slices.ContainsFunc(r.rows, needsRemedy) {
		b.WriteString("\nWith `go test -v`, each partial or inconclusive test prints what to do.\n")
	}
	section(&b, "Situations that no plan reached", r.each((*row).missedSituationLines))
	section(&b, "Accepted risks", r.each((*row).acceptedRiskLines))
	section(&b, "Stated lines", r.each((*row).statedLines))
	section(&b, "Waivers", r.each((*row).waiverLines))
	section(&b, "What was not tried", r.each(func(w *row) []string { return codeLines(w.gaps()) }))
	section(&b, "Enumerated and observed", r.each(func(w *row) []string { return codeLines(w.scope()) }))
	section(&b, "Lost or repeated effects without a guarantee", r.each((*row).unguaranteedEffectLines))
	return b.String()
}

func (w *row) shortfallLines() (lines []string) {
	for _, s := range w.report.Shortfalls {
		lines = append(lines, s.What)
	}
	return codeLines(lines)
}

func (w *row) missedSituationLines() []string {
	if w.report.Verdict == checker.Violated {
		return nil // the run stopped at the violation
	}
	return codeLines(w.report.MissedSituations)
}

func (w *row) acceptedRiskLines() (lines []string) {
	for _, a := range w.report.Accepted {
		lines = append(lines, a.String())
	}
	return codeLines(lines)
}

func (w *row) statedLines() (lines []string) {
	for _, fact := range w.report.Stated {
		lines = append(lines, inlineCode(fact.Line))
	}
	return lines
}

func (w *row) waiverLines() (lines []string) {
	for _, v := range w.waivers {
		until := "without an end date"
		if !v.Until.IsZero() {
			until = "until " + v.Until.UTC().Format("2006-01-02 15:04 MST")
		}
		lines = append(lines, fmt.Sprintf("%s, %s: %s", inlineCode(string(v.Invariant)), until, inlineCode(v.Reason)))
	}
	return lines
}

func (w *row) unguaranteedEffectLines() (lines []string) {
	for _, c := range w.report.Matrix {
		if !c.Guaranteed && (c.Lost > 0 || c.Extra > 0) {
			lines = append(lines, fmt.Sprintf("%s under %s: %s", inlineCode(c.EffectMode), inlineCode(c.FaultClass), inlineCode(c.Verdict())))
		}
	}
	return lines
}

func (r *result) countOutcomes() string {
	var parts []string
	for o := pass; o <= notChecked; o++ {
		n := r.countUnusable()
		if o != unusable {
			n = 0
			for i := range r.rows {
				if r.rows[i].outcome == o {
					n++
				}
			}
		}
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, o))
		}
	}
	reports := "reports"
	if len(r.rows) == 1 {
		reports = "report"
	}
	text := fmt.Sprintf("%d %s read; %s. Exit code %d.", len(r.rows), reports, strings.Join(parts, ", "), r.outcome.exitCode())
	if n := len(r.skips.tests); n > 0 {
		text += fmt.Sprintf(" **Skipped tests: %d.**", n)
	}
	return text
}

// failure writes the explanation of a report that did not pass, and how to replay it.
func (w *row) failure(b *strings.Builder) {
	r := &w.report
	if r.Verdict == checker.Pass {
		return
	}
	if len(w.failed) > 0 {
		for _, shard := range foldFailures(w.failed) {
			shard.failure(b)
		}
		return
	}
	fmt.Fprintf(b, "\n## %s%s: %s\n\n%s", strings.ToUpper(string(r.Verdict[:1])), r.Verdict[1:], w.name(), codeBlock(explained(*r)))
	fmt.Fprintf(b, "\nReport %s, seed %d", inlineCode(w.path), r.Seed)
	if r.Replay != "" {
		fmt.Fprintf(b, "; the plan failed %s times when it ran again", inlineCode(r.Replay))
	}
	b.WriteString(".\n")
	if r.Plan != "" {
		b.WriteString(runAgain(r))
	}
	if len(w.running) > 0 {
		fmt.Fprintf(b, "\nThe plans that ran last, one on each line. To run one again, set `EFFECTONCE_PLAN` to it:\n\n%s", codeBlock(strings.Join(w.running, "\n")))
	}
	w.listRepeats(b)
}

func needsRemedy(w row) bool {
	isOpen := w.report.Verdict == checker.Inconclusive || w.report.Verdict == checker.Undecided
	return isOpen || len(w.report.Shortfalls) > 0
}

// runAgain shows the report's command. It shows the plan instead if the command is too long for the summary, or if it names a file on
// the machine of the test.
func runAgain(r *checker.Report) string {
	command := codeBlock(r.RunAgain)
	if strings.Contains(r.RunAgain, "EFFECTONCE_PLAN='effectonce plan ") && strings.Contains(command, r.RunAgain) {
		return "\nTo run the plan again on your machine:\n\n" + command
	}
	return "\nTo run the plan again, save it to a file and set `EFFECTONCE_PLAN` to the file's name:\n\n" + codeBlock(r.Plan)
}

// explained calls Explain on an untrusted report. It escapes line breaks first, so that each text stays on its line.
func explained(r checker.Report) string {
	r.Limit = visible(r.Limit)
	r.Reasons = slices.Clone(r.Reasons)
	for i := range r.Reasons {
		reason := &r.Reasons[i]
		reason.Invariant = model.InvariantID(visible(string(reason.Invariant)))
		for _, text := range []*string{&reason.Statement, &reason.Consumer, &reason.MessageID, &reason.Sentence, &reason.Wrong} {
			*text = visible(*text)
		}
	}
	return r.Explain()
}

func (w *row) name() string {
	if w.report.Store == w.report.Test { // a handler has the name of its test
		return w.test()
	}
	if w.report.Test == "" && w.report.Package == "" {
		return inlineCode(w.report.Store)
	}
	return inlineCode(w.report.Store) + " in " + w.test()
}

// test is the test with its package, because several packages may have a test of this name.
func (w *row) test() string {
	shard := ""
	if w.shards > 1 {
		shard = fmt.Sprintf(", %d shards", w.shards)
	} else if w.report.Shard != "" {
		shard = ", shard " + inlineCode(w.report.Shard)
	}
	switch {
	case w.report.Package == "":
		return inlineCode(w.report.Test) + shard
	case w.report.Test == "":
		return inlineCode(w.report.Package) + shard
	}
	return inlineCode(w.report.Test) + " of " + inlineCode(w.report.Package) + shard
}

// each collects lines from all reports and puts the report's name before each line. The runs of one test share equal lines.
func (r *result) each(lines func(*row) []string) []string {
	var all []string
	listed := map[string]bool{}
	for i := range r.rows {
		for _, line := range lines(&r.rows[i]) {
			line = r.rows[i].name() + ": " + line
			if !listed[line] {
				all = append(all, line)
			}
			listed[line] = true
		}
	}
	return all
}

func section(b *strings.Builder, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, "\n## %s\n%s", title, bullets(lines))
}

func inlineCodes(all []string) string {
	if len(all) == 0 {
		return "-"
	}
	return strings.Join(codeLines(all), ", ")
}

func codeLines(all []string) []string {
	lines := make([]string, len(all))
	for i, s := range all {
		lines[i] = inlineCode(s)
	}
	return lines
}
