package campaign

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// triesZones is false after a finding, because only a pass shows the result.
func (g *Campaign) triesZones() bool {
	mayPass := g.earlierFindings == 0 && !g.spoiled
	hasZones := zones.CanSet(g.Target.Harness) && g.Target.Prepare != nil && g.Target.Drop != nil
	return mayPass && hasZones && g.Config.HasTier(plan.Handwritten)
}

func (g *Campaign) tryZones(ctx context.Context, total *Totals, _ time.Time) error {
	plans := handwritten.AboutTime(g.Planner.Profile)
	if plans != nil {
		zones.Report(ctx, &total.soFar, g.Target.Harness, func(offset string) (string, error) { return g.playInZone(ctx, plans, offset) })
	}
	return ctx.Err()
}

// playInZone is a [zones.Probe].
func (g *Campaign) playInZone(ctx context.Context, plans []*plan.Plan, offset string) (wrong string, err error) {
	b := g.newSandbox()
	b.Target.Harness = zones.In(g.Target.Harness, offset)
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	for _, p := range plans {
		played, err := g.play(callsite.Record(ctx), b, p, playOptions{traced: true})
		zones.Watch(ctx, b.Proxies()...)
		switch {
		case err != nil:
			return "", err
		case played.Violated():
			return "the store violates " + string(played.Judgement.Reason.Invariant) + lineOfWrongCall(played), nil
		case !played.Passed():
			return "", errors.New(played.Judgement.Limit)
		}
	}
	return "", nil
}

// lineOfWrongCall is empty if the kit cannot see the store's lines.
func lineOfWrongCall(f *diagnose.Failure) string {
	for _, s := range f.Result.Statements() {
		if s.Operation == f.Judgement.Reason.WrongOperation && !s.IsControl && s.Source != "" {
			return " in the call at " + s.Source
		}
	}
	return ""
}
