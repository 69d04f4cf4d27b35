package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// Plans of concurrent workers may fail only now and then. So they run again, up to so often, for this fraction of the budget.
const (
	keptRuns  = 100
	keptShare = 20
)

// runKept runs the plans that earlier runs of this test have kept. They are the same for all shards.
func (g *Campaign) runKept(ctx context.Context, total *Totals) error {
	if !g.Config.Shard.IsFirst() {
		return nil
	}
	kept, err := keptplan.Read(g.Config.Test)
	if err != nil {
		return err
	}
	var cases, repeated []handwritten.Case
	for i := range kept {
		p := kept[i].Plan
		if line, why := g.Planner.Profile.Misfit(p); line != "" {
			return kept[i].Misplaced(line, why)
		}
		c := handwritten.Case{Name: kept[i].Path, Plan: p, BreaksServer: p.BreaksServer(), Afresh: true}
		if cases = append(cases, c); p.Tier != plan.Stepped && !c.BreaksServer {
			repeated = append(repeated, c)
		}
	}
	err = g.runAllCases(ctx, cases, total)
	if err == nil && total.failure == nil && len(repeated) > 0 {
		again := newTotals() // without the names of plans that the time did not suffice for
		sandboxes, _ := g.size(plan.Concurrent)
		g.until = time.Now().Add(g.budget() / keptShare)
		err = g.runCases(ctx, slices.Repeat(repeated, keptRuns), sandboxes, again)
		total.add(again)
	}
	if f := total.failure; f != nil {
		total.kept = kept[slices.IndexFunc(kept, func(k keptplan.File) bool { return k.Plan == f.Plan })]
	}
	return err
}
