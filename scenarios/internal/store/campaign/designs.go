package campaign

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// addDesigns reports what the run has learned from the functions of a store, because no fact or interface shows it. It also
// removes the interfaces that do not apply to such a store from the list of missing ones.
func (g *Campaign) addDesigns(r *checker.Report, t *Totals) {
	p := g.Planner.Profile
	r.Missing = slices.DeleteFunc(r.Missing, func(name string) bool {
		if p.NeedsClaim && slices.Contains([]string{"DeadLetterer", "Reader", "Rebeginner"}, name) {
			return true // only a store with a harness of its own can have these
		}
		if p.Replays && name == "ResultKeeper" {
			return true // Complete stores the result
		}
		return p.Contract.ClaimIsMark && name != "Releaser"
	})
	var lines []string
	if p.Replays {
		lines = append(lines, "results: each replay was compared with what Complete had stored")
	}
	if p.Fingerprints {
		lines = append(lines, "fingerprints: each answer was judged by its payload")
	}
	if p.Contract.WindowFromClaim {
		lines = append(lines, fmt.Sprintf(
			"window: a message is remembered for %v less the time since its first claim, and that end may take a live claim", p.Contract.Window))
	}
	if p.Ages {
		const aged = "time: the kit made the server's data older instead of waiting. It would miss a key whose name has the date in it, " +
			"and too early a deadline in a token or an encoded value"
		r.Notes = append(r.Notes, checker.Note{Kind: note.Untested, Text: aged, Brief: "keys with a date"})
		lines = append(lines, aged)
	}
	if g.Target.FakeClock != nil {
		lines = append(lines, "time: the store ran on a fake clock, which crossed midnight in UTC")
	}
	if p.Contract.ExpiresInPrune {
		const blocks = "an expired record blocks its key until Prune runs; Contract: scenarios.Contract{Retention: model.ByItself} forbids that"
		lines = append(lines, note.Add(r, note.Caveat, blocks))
	}
	if p.Plug != nil && p.Observed.KeptFor > 0 {
		const late = "window: a message was still refused %s after its completion, although the TTL is %s"
		lines = append(lines, note.Add(r, note.Caveat, fmt.Sprintf(late, formatHours(p.Observed.KeptFor), formatHours(p.Contract.Window))))
	}
	if p.Plug != nil && p.Functions.SkipsPrune {
		r.Gaps = append(r.Gaps, note.Add(r, note.Untested, storefuncs.SkippedPrune))
	}
	if p.Plug != nil && p.Observed.JobIsIdle {
		r.Gaps = append(r.Gaps, note.Add(r, note.Untested, idleJob(p)))
	}
	needsAgeing := p.WindowIsTooLong() && p.Contract.Retention == model.ByItself
	if needsAgeing && p.Plug != nil && p.Observed.WhyNotAged != "" {
		note.Add(r, note.Probed, p.Observed.WhyNotAged)
	}
	if p.IgnoresEffect {
		lines = append(lines, note.Add(r, note.Caveat, "ignored: the effect that the completion by key makes with Call.Apply, because no transaction joins it to DONE"))
	}
	for _, w := range g.expired {
		lines = append(lines, note.Add(r, note.Caveat, fmt.Sprintf("%s is checked again: its waiver ended on %s", w.Invariant, w.Until.Format(time.DateOnly))))
	}
	for _, line := range t.payloads.lines() {
		lines = append(lines, note.Add(r, note.Caveat, line))
	}
	r.Observed = append(lines, r.Observed...)
}

func idleJob(p target.Profile) string {
	const gap = "what Prune removes, because it uses the real clock, and the other calls use Call.Now"
	if p.HasRequests() {
		return gap + "; let Prune use its cut-off"
	}
	return gap + "; InMemoryWithFakeClock moves both (there, use Close, and never t.Cleanup or t.Context())"
}
