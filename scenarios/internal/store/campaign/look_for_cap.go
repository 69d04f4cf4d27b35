package campaign

import (
	"cmp"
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

// floodShare is the fraction of the budget that the search for an unstated cap gets on top.
const floodShare = 4

// floodPerPlan bounds its messages in a run that the user has sized by plans.
const floodPerPlan = 200

func (g *Campaign) lookForCap(ctx context.Context, total *Totals) (err error) {
	p := handwritten.Flood(g.Planner.Profile)
	if p == nil || g.spoiled || total.failure != nil {
		return nil
	}
	if flood := &p.Steps[0]; g.Config.Plans > 0 && !g.Config.Complete && g.Target.Contract.Cap == 0 {
		flood.Messages = min(flood.Messages, floodPerPlan*max(g.Config.Plans, 100))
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
	if err = cmp.Or(err, context.Cause(ctx)); err != nil {
		return err
	}
	r.History.Seed = g.Config.Seed
	if j := r.Judge(new(checker.Judge)); j.Verdict != checker.Pass {
		total.failure = &diagnose.Failure{Plan: p, Result: r, Judgement: j}
	} else if r.Flood.Witness != nil { // a cap that was seen is a measurement
		total.observed = append(total.observed, r.Flood.Gap())
	} else {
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
	return g.found.Plug != nil && g.Target.Contract.Cap == 0 && shown.Answer.Yes && len(f.Together) > target.LeastCap
}

// offerCap names no value, because the user has to know what the store promises. The run goes on with the least one.
func (g *Campaign) offerCap(id model.InvariantID) (found finding) {
	found.Invariant, found.isOfCap = id, true
	found.Needs = "This is right if the store has a cap."
	found.Fix = "If that is your design, state it beside the store's functions:"
	found.Lines = []string{"Cap: n, // no message is forgotten before n others have come"}
	assumed := g.Target.Contract
	assumed.Cap = target.LeastCap
	found.beyond = new(g.Target.Under(assumed))
	return found
}
