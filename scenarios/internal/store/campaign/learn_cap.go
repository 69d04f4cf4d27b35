package campaign

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// If the user has sized a run by plans, the search for an unstated cap gets floodPerPlan messages for each plan, and for at least minFloodPlans.
const (
	floodPerPlan  = 200
	minFloodPlans = 100
)

// lookForCap floods the store with new messages, to see after how many it forgets one.
func (g *Campaign) lookForCap(ctx context.Context, total *Totals, until time.Time) error {
	p := handwritten.Flood(g.Planner.Profile)
	if p == nil {
		return nil
	}
	var options playOptions
	if g.Target.Contract.Cap == 0 { // a stated cap is tried in full
		options.floodTime = max(time.Until(until), time.Nanosecond)
		if g.Config.Plans > 0 && !g.Config.Complete {
			p.Steps[0].Messages = min(p.Steps[0].Messages, floodPerPlan*max(g.Config.Plans, minFloodPlans))
		}
	}
	played, err := g.playAlone(ctx, p, options)
	if err != nil {
		return err
	}
	if !played.Passed() {
		return failedPlan{played}
	}
	seen := played.Result.Flood
	if seen.Witness != nil { // the flood has found a cap, so it has a measurement to report
		total.soFar.Observed = append(total.soFar.Observed, seen.Gap())
		total.soFar.Notes = append(total.soFar.Notes, checker.Note{Kind: note.Warning, Text: seen.Gap()})
		total.soFar.HasUnstatedCap = true
	} else {
		total.addGaps(secrets.Hide(seen.Gap()))
	}
	if stated := g.Target.Contract.Cap; stated > 0 && !seen.ReachedCap {
		total.untriedCap = fmt.Sprintf("beyond %d others, although Cap is %d", seen.Remembered, stated)
	}
	if seen.LongClaim != "" {
		total.soFar.Observed = append(total.soFar.Observed, note.Add(&total.soFar, note.Caveat, seen.LongClaim))
	}
	hasCap := g.Target.Contract.Cap > 0 || seen.Witness != nil
	if hasCap {
		total.addGaps(seen.Untried)
	}
	return nil
}

// mayBeCap reports whether a message was granted again only after more messages than the least cap.
func (g *Campaign) mayBeCap(f *diagnose.Failure) bool {
	r := f.Judgement.Reason
	shown := &f.Result.History.Operations[max(r.WrongOperation, r.ShownBy)-1]
	canStateCap := g.found.Plug != nil && g.Target.Contract.Cap == 0
	return canStateCap && shown.Answer.Yes && len(f.Together) > target.LeastCap
}

// offerCap suggests the field Cap. It names no value, because only the user knows what the store promises. The run goes on with
// the smallest cap that a test can state.
func (g *Campaign) offerCap(id model.InvariantID) (found finding) {
	found.Invariant = id
	found.suspect = suspectCap
	found.Needs = "This is right if the store has a cap."
	found.Fix = "If that is your design, state it beside the store's functions:"
	found.Lines = []string{"Cap: n, // no message is forgotten before n others have come"}
	assumed := g.Target.Contract
	assumed.Cap = target.LeastCap
	found.nextTarget = new(g.Target.Under(assumed))
	return found
}
