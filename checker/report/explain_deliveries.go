package report

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// maxShownAlso limits the other situations, unless they have more different verdicts.
const maxShownAlso = 4

// shownAlso picks the other situations for the text. Each different verdict comes before any repeat of one, because it may have
// another cause.
func (r *Report) shownAlso() []string {
	seen := map[string]bool{r.Reasons[0].Wrong: true}
	var different, repeats []string
	for _, text := range r.Also {
		verdict, situation, found := strings.Cut(text, " when ")
		if found {
			verdict = strings.ToUpper(verdict)
			text = verdict + " when " + situation
		}
		if seen[verdict] {
			repeats = append(repeats, text)
		} else {
			different = append(different, text)
		}
		seen[verdict] = true
	}
	room := max(0, maxShownAlso-len(different))
	return append(different, repeats[:min(room, len(repeats))]...)
}

// explainDeliveries tells what happened to each violated message, as a picture with one column for each worker.
func (r *Report) explainDeliveries() string {
	l, err := model.ParseDeliveryLog(r.History)
	if err != nil { // another program wrote the report
		return fmt.Sprintf("%s\n   the deliveries in the report cannot be read: %v\n", r.Reasons[0].Sentence, err)
	}
	var b strings.Builder
	for i := range r.Reasons {
		reason := &r.Reasons[i]
		fmt.Fprintf(&b, "%s: %s\n\n", reason.Wrong, reason.Sentence)
		b.WriteString(tell.DrawStory(l, reason.toTell()))
		if reason.Shows+reason.Advice+reason.Source != "" {
			b.WriteByte('\n')
		}
		for _, line := range wording.Wrap(reason.Shows, tell.AdviceWidth) {
			fmt.Fprintf(&b, "  %s\n", line)
		}
		if reason.Advice != "" {
			fmt.Fprintf(&b, "  Fix: %s\n", strings.Join(wording.Wrap(reason.Advice, tell.AdviceWidth), "\n       "))
		}
		if reason.SourceIsGeneral {
			fmt.Fprintf(&b, "  Look at %s first; the bug may lie elsewhere\n", wording.Printable(reason.Source))
		} else if reason.Source != "" {
			fmt.Fprintf(&b, "  Look at %s\n", wording.Printable(reason.Source))
		}
		fmt.Fprintf(&b, "  (violated invariant: %s)\n", reason.Invariant)
	}
	if shown := r.shownAlso(); len(shown) > 0 {
		such := ""
		if len(shown) < len(r.Also) {
			such = ", such as"
		}
		fmt.Fprintf(&b, "\nIt also fails in %d other %s, maybe for the same reason%s:\n  %s\n",
			len(r.Also), wording.Plural(len(r.Also), "situation"), such, strings.Join(shown, "\n  "))
	}
	return b.String()
}
