package report

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// handlerSummary is the text of a passed test of a message handler.
func handlerSummary(r *checker.Report) string {
	var b screen
	fmt.Fprintf(&b, "%s: %s, %d plans (%d scenes, %d random), %d messages, %d deliveries, %d faults; seed %d\n",
		r.Store, verdictOf(r), r.Counts.Plans, len(r.HandWritten), r.RandomPlans[string(plan.Concurrent)], r.Counts.Keys, r.Counts.Operations, r.Counts.Faults, r.Seed)
	b.shortfalls(r)
	if runs, again := strings.CutPrefix(r.Replay, "0 of "); again {
		fmt.Fprintf(&b, "  the plan passed %s of %s times\n", runs, runs)
	}
	b.WriteString("  " + r.Outcome() + ", when\n")
	if len(r.HandWritten) == 0 { // another shard plays the scenes
		b.WriteString("    random plans ran\n")
	}
	for _, scene := range folded(r.HandWritten) {
		fmt.Fprintf(&b, "    %s\n", scene)
	}
	if r.Search != nil {
		fmt.Fprintf(&b, "  searched: %s\n", r.Search)
	}
	for _, fact := range r.Observed {
		fmt.Fprintf(&b, "  %s\n", fact)
	}
	for _, gap := range r.Gaps {
		fmt.Fprintf(&b, "  not checked: %s\n", gap)
	}
	return b.String()
}

// folded joins the scenes that differ only in the quoted name of a request.
func folded(titles []string) (lines []string) {
	places := map[string]int{} // in lines, by the words around the name
	for _, title := range titles {
		first, last := strings.Index(title, `"`), strings.LastIndex(title, `"`)
		if first == last {
			lines = append(lines, title)
			continue
		}
		around, after := title[:first]+title[last:], title[last+1:]
		if at, found := places[around]; found {
			lines[at] = strings.TrimSuffix(lines[at], after) + ", " + title[first:]
		} else {
			places[around], lines = len(lines), append(lines, title)
		}
	}
	return lines
}
