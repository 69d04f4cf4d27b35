package report

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Summary is the text of a passed test: how much happened, what was checked, and what was not.
func Summary(r *checker.Report) string {
	if r.OfHandler() {
		return handlerSummary(r)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s, %d plans (%d distinct), %d operations, %d claims, %d takeovers, %d stale calls, %d unseen replies, %d faults, %d overlapped pairs; effects %d once, %d more, %d none; seed %d\n",
		r.Store, r.Verdict, r.Counts.Plans, r.Counts.Distinct, r.Counts.Operations, r.Counts.Claims, r.Counts.Takeovers,
		r.Counts.Stale, r.Counts.Unseen, r.Counts.Faults, r.Counts.Overlaps, r.Effects.Once, r.Effects.More, r.Effects.None, r.Seed)
	if runs, again := strings.CutPrefix(r.Replay, "0 of "); again {
		fmt.Fprintf(&b, "  the plan passed %s of %s times\n", runs, runs)
	}
	fmt.Fprintf(&b, "  facts: %s; capabilities: %s; missing: %s\n", target.OrNone(r.Facts), target.OrNone(r.Capabilities), target.OrNone(r.Missing))
	fmt.Fprintf(&b, "  hand-written plans: %s\n", target.OrNone(r.HandWritten))
	if r.Search != nil {
		fmt.Fprintf(&b, "  pair search: %s\n", r.Search)
	}
	for _, line := range r.Observed {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	if r.Counts.LateRedeliveries > 0 {
		fmt.Fprintf(&b, "  a redelivery after the window repeats the effect: %d of %d\n", r.Counts.LateRepeated, r.Counts.LateRedeliveries)
	}
	if r.Coverage != nil {
		writeCoverage(&b, r.Coverage)
	}
	if len(r.Matrix) > 0 {
		b.WriteString("  guarantee matrix (messages, by how they have their effect and which faults happened):\n")
		for line := range strings.Lines(r.Matrix.String()) {
			b.WriteString("  " + line)
		}
	}
	if r.Reached[run.UnknownProtocol] > 0 {
		b.WriteString("  the proxy does not know the server's protocol: it takes a pause for the end of a request, and a handshake for a request\n")
	}
	for _, c := range r.Unchecked {
		measured := ""
		if c.Of > 0 {
			measured = fmt.Sprintf("; violated %d times of %d", c.Broken, c.Of)
		}
		fmt.Fprintf(&b, "  not checked: %s (%s%s)\n", c.Invariant, c.Why, measured)
	}
	for _, gap := range r.Gaps {
		fmt.Fprintf(&b, "  not checked: %s\n", gap)
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "  situation\tplans\tviolations, with 95 % confidence\n")
	for _, bound := range r.Bounds {
		fmt.Fprintf(w, "  %s\t%d\tbelow %.3f %%\n", bound.What, bound.Plans, 100*bound.Below)
	}
	w.Flush()
	return b.String()
}

// writeCoverage writes the table of operations and states, with the number of faults that each met.
func writeCoverage(b *strings.Builder, c *checker.Coverage) {
	fmt.Fprintf(b, "  fault coverage: %d %%, %d of %d places (operation, state, fault; each request and each reply of a call counts)", 100*c.Covered/max(c.Places, 1), c.Covered, c.Places)
	for _, p := range c.Missing {
		fmt.Fprintf(b, "; not %s on %s, %s", p.Operation, cmp.Or(string(p.State), "absent"), p.Fault)
		if p.Request > 1 {
			fmt.Fprintf(b, " at request %d", p.Request)
		}
	}
	b.WriteByte('\n')
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	last := model.Kind("")
	for _, row := range c.Rows {
		if row.Operation != last {
			if last != "" {
				fmt.Fprintln(w)
			}
			fmt.Fprintf(w, "  \t%s", row.Operation)
			last = row.Operation
		}
		fmt.Fprintf(w, "\t%s %d/%d", cmp.Or(string(row.State), "absent"), row.Covered, row.Of)
	}
	fmt.Fprintln(w)
	w.Flush()
}
