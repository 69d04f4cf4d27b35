package campaign

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// missed is what the time did not suffice for.
type missed struct {
	plans  []string      // names of hand-written plans
	time   time.Duration // that the hand-written plans need
	byTest bool          // go test's own timeout ended the run
}

// margin is added to an estimate, because some plans take longer than others.
const margin = 1.5

// missedClasses lists the fault classes of which no plan ran.
func (g *Campaign) missedClasses(t *Totals) (names []string) {
	for _, c := range slices.DeleteFunc(g.chaosClasses(), t.hasTried) {
		names = append(names, string(c))
	}
	return names
}

// tooLittle says what did not happen in the time, and which budget would suffice; empty: nothing is missing.
func (g *Campaign) tooLittle(t *Totals) string {
	var parts []string
	m, budget := t.missed, g.timing().budget
	needed := time.Duration(margin * float64(m.time) / (slowBudgets * slowFixedFraction))
	if len(m.plans) > 0 {
		parts = append(parts, "these hand-written plans did not end: "+target.QuoteAll(m.plans))
	}
	if situations := g.missedSituations(t); len(situations) > 0 {
		parts = append(parts, "no plan reached "+target.QuoteAll(situations))
		needed = max(needed, 2*budget)
	}
	if classes := g.missedClasses(t); len(classes) > 0 {
		parts = append(parts, "no plan tried the faults "+target.QuoteAll(classes))
		needed = max(needed, 2*budget)
	}
	if len(parts) == 0 {
		return ""
	}
	text := "too little happened: " + strings.Join(parts, "; ")
	if m.byTest {
		return "the run ended because of go test's -timeout, so raise that; " + text
	}
	if g.Config.MachineIsBusy() && g.Config.Plans == 0 {
		setting := "EFFECTONCE_BUDGET"
		if g.Config.Duration > 0 {
			setting = "EFFECTONCE_DURATION"
		}
		return text + "; this machine is busy with other work: run the test again when it is idle, or with a larger " + setting
	}
	return text + "; " + g.sufficient(needed)
}

// sufficient names the setting that would give the run enough time.
func (g *Campaign) sufficient(budget time.Duration) string {
	if g.Config.Short {
		budget *= shortShare
	}
	seconds := func(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }
	switch {
	case g.Config.Plans > 0 && g.Config.Duration == 0:
		return fmt.Sprintf("raise Plans (EFFECTONCE_PLANS), with a Budget of at least %v", seconds(budget))
	case g.Config.Duration > 0:
		return fmt.Sprintf("as measured, a Duration of %v would suffice (EFFECTONCE_DURATION)", seconds(slowBudgets*budget))
	}
	return fmt.Sprintf("as measured, a Budget of %v would suffice (EFFECTONCE_BUDGET)", seconds(budget))
}
