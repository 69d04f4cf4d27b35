package report

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Failure is the text of a failed test: its findings, and how to see them again. kept is what [Keep] returned.
func Failure(r *checker.Report, c *config.Config, kept string) string {
	var b strings.Builder
	b.WriteString(Findings(r))
	b.WriteString(stepsInDoubt(r))
	b.WriteString("\n" + countOfFindings(r) + "\n")
	for _, choice := range note.Texts(r, note.Choice) {
		b.WriteString(choice + "\n")
	}
	if len(r.Reasons) > 0 && !r.OfHandler() && r.Reasons[0].Headline == "" {
		fmt.Fprintf(&b, "it risks:    %s\n", r.Reasons[0].Invariant.Harm())
	}
	if neverFailedAgain(r) {
		b.WriteString("The violation is real, but this plan does not reproduce it: a pass of the plan says nothing about a fix.\n")
	}
	if path := fileOf(r, pageFile); path != "" {
		fmt.Fprintf(&b, "report:      %s\n", fileURL(path))
	}
	if path := fileOf(r, outputFile); path != "" {
		fmt.Fprintf(&b, "its output:  %s\n", path)
	}
	if command := shortCommand(r, c); command != "" {
		fmt.Fprintf(&b, "run again:   %s\n", command)
	}
	b.WriteString(noteOwnFlags() + kept)
	return b.String()
}

// Findings is [checker.Report.Explain] without a first line that one of the numbered findings would repeat.
func Findings(r *checker.Report) string {
	text := r.Explain()
	if r.Verdict == checker.Violated && r.Findings != nil {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text
}

// countOfFindings also says which finding the command "run again" repeats.
func countOfFindings(r *checker.Report) string {
	if r.Verdict != checker.Violated {
		return fmt.Sprintf("%s: %s, seed %d", r.Store, r.Verdict, r.Seed)
	}
	var all, confirmed, own int
	for _, f := range r.NumberedFindings() {
		all = f.Number
		if f.Result != checker.RowPartial {
			confirmed = f.Number
		}
		if f.IsOwn {
			own = f.Number
		}
	}
	count := wording.Counted(confirmed, "finding")
	if all > confirmed {
		count += fmt.Sprintf(" and %d not confirmed", all-confirmed)
	}
	text := fmt.Sprintf("%s: %s, seed %d", r.Store, count, r.Seed)
	if confirmed > 1 {
		text += fmt.Sprintf("; the command below repeats finding %d", own)
	}
	if r.Replay != "" {
		text += fmt.Sprintf("; it failed again %s times", r.Replay)
	}
	return text
}

// stepsInDoubt draws the first withdrawn violation that has left a doubt. The page has all of them.
func stepsInDoubt(r *checker.Report) string {
	isInDoubt := len(r.Doubts) > 0 || r.Limit != ""
	if r.Verdict == checker.Violated || !isInDoubt {
		return ""
	}
	for i := range r.Withdrawn {
		if w := &r.Withdrawn[i]; !w.IsSettled {
			return "\n" + w.Explain()
		}
	}
	return ""
}

// passedReplays returns how often the plan ran again, if it passed each time. See [checker.Report.Replay].
func passedReplays(r *checker.Report) (runs int) {
	var failed int
	if _, err := fmt.Sscanf(r.Replay, "%d of %d", &failed, &runs); err != nil || failed > 0 {
		return 0
	}
	return runs
}

func neverFailedAgain(r *checker.Report) bool {
	return r.Verdict == checker.Violated && passedReplays(r) > 0
}

// fileURL names a file so that a click in a terminal opens it in the browser.
func fileURL(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		path = whole
	}
	return (&url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}).String()
}
