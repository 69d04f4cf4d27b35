package campaign

import (
	"context"
	"errors"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// floodShare divides the budget. The search for an unstated cap gets the result as extra time.
const floodShare = 4

// If the user has sized a run by plans, that search gets floodPerPlan messages for each plan, and for at least minFloodPlans.
const (
	floodPerPlan  = 200
	minFloodPlans = 100
)

// lookForCap floods the store with new messages, to see after how many it forgets one.
func (g *Campaign) lookForCap(ctx context.Context, total *Totals) (err error) {
	p := handwritten.Flood(g.Planner.Profile)
	if p == nil || g.spoiled || total.failure != nil {
		return nil
	}
	flood := &p.Steps[0]
	if g.Config.Plans > 0 && !g.Config.Complete && g.Target.Contract.Cap == 0 {
		flood.Messages = min(flood.Messages, floodPerPlan*max(g.Config.Plans, minFloodPlans))
	}
	b := g.newSandbox()
	defer func() { err = errors.Join(err, b.Close(context.WithoutCancel(ctx))) }()
	b.PlanFile.Note(p.OneLine)
	x, err := run.New(ctx, b, p)
	if err != nil {
		return err
	}
	if g.Target.Contract.Cap == 0 {
		x.FloodTime = g.onDemandLonger(g.budget() / floodShare)
	}
	r, err := x.Stepped(ctx)
	if err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	r.History.Seed = g.Config.Seed
	j := r.Judge(new(checker.Judge))
	switch {
	case j.Verdict != checker.Pass:
		total.failure = &diagnose.Failure{Plan: p, Result: r, Judgement: j}
	case r.Flood.Witness != nil: // the flood has found a cap, so it has a measurement to report
		total.observed = append(total.observed, r.Flood.Gap())
	default:
		total.gaps = append(total.gaps, secrets.Hide(r.Flood.Gap()))
	}
	hasCap := g.Target.Contract.Cap > 0 || r.Flood.Witness != nil
	if hasCap && r.Flood.Untried != "" {
		total.gaps = append(total.gaps, r.Flood.Untried)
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
