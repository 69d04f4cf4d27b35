package selfcheck

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// Result is what a self-check found.
type Result struct {
	What  string // is spoiled: store, handler, consume loop
	Store string
	Seed  uint64
	Took  time.Duration
	Rows  []Row
}

// Row is what became of one saboteur.
type Row struct {
	Saboteur string            // what the spoiled store does
	CaughtAs model.InvariantID // empty: it was not caught
	Plans    int               // until it was caught, or all that ran
	Took     time.Duration
	WhyNot   string // why this store cannot show it; empty: it can
}

func (r *Row) missed() bool { return r.WhyNot == "" && r.CaughtAs == "" }

// Missed lists the saboteurs that were not caught.
func (r *Result) Missed() []string {
	var names []string
	for i := range r.Rows {
		if r.Rows[i].missed() {
			names = append(names, r.Rows[i].Saboteur)
		}
	}
	return names
}

// String returns the table of all saboteurs, and before it what was missed.
func (r *Result) String() string {
	var b strings.Builder
	tried := 0
	for i := range r.Rows {
		if r.Rows[i].WhyNot == "" {
			tried++
		}
	}
	missed := r.Missed()
	fmt.Fprintf(&b, "SelfCheck of %s: %d of %d saboteurs caught in %v; seed %d\n", r.Store, tried-len(missed), tried, r.Took.Round(time.Millisecond), r.Seed)
	for _, name := range missed {
		fmt.Fprintf(&b, "  NOT CAUGHT: your test would not notice if your %s did this: it %s\n", r.What, name)
	}
	if len(missed) > 0 {
		b.WriteString("  What helps: more plans (EFFECTONCE_PLANS, EFFECTONCE_BUDGET); a smaller Precision or ClockError in the contract; " +
			"an Effects function that reads what is really there.\n")
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "  a %s that ...\tcaught as\tplans\ttime\n", r.What)
	for i := range r.Rows {
		if row := &r.Rows[i]; row.WhyNot == "" {
			caught := string(row.CaughtAs)
			if row.missed() {
				caught = "NOT CAUGHT"
			}
			fmt.Fprintf(w, "  %s\t%s\t%d\t%v\n", row.Saboteur, caught, row.Plans, row.Took.Round(time.Millisecond))
		}
	}
	w.Flush()
	reasons, names := []string{}, map[string][]string{}
	for i := range r.Rows {
		if row := &r.Rows[i]; row.WhyNot != "" {
			reasons = wording.AppendNew(reasons, row.WhyNot)
			names[row.WhyNot] = append(names[row.WhyNot], row.Saboteur)
		}
	}
	for _, why := range reasons {
		fmt.Fprintf(&b, "  this %s cannot show (%s): %s\n", r.What, why, strings.Join(names[why], "; "))
	}
	return b.String()
}
