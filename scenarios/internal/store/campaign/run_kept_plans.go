package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// keptRuns is how often a kept plan of concurrent workers runs again, because it may fail only now and then.
const keptRuns = 100

// runKept runs the plans that earlier runs of this test have kept.
func (g *Campaign) runKept(ctx context.Context, total *Totals, until time.Time) (err error) {
	total.keptFiles, err = keptplan.Read(g.Config.Test)
	if err != nil {
		return err
	}
	for _, kept := range total.keptFiles {
		if line, why := g.Planner.Profile.Misfit(kept.Plan); line != "" {
			return kept.Misplaced(line, why)
		}
	}
	return g.runAllCases(ctx, total, casesOf(total.keptFiles), until)
}

func (g *Campaign) repeatKeptRaces(ctx context.Context, total *Totals, until time.Time) error {
	races := slices.DeleteFunc(casesOf(total.keptFiles), func(c handwritten.Case) bool { return c.Plan.Tier == plan.Stepped || c.BreaksServer })
	return g.runQueue(ctx, total, handwritten.NewQueue(slices.Repeat(races, keptRuns)), g.plansAtOnce(plan.Concurrent), until)
}

func casesOf(files []keptplan.File) (cases []handwritten.Case) {
	for _, kept := range files {
		cases = append(cases, handwritten.Case{Name: kept.Path, Plan: kept.Plan, BreaksServer: kept.Plan.BreaksServer(), Afresh: true})
	}
	return cases
}

// kept returns the file of the failure. It is zero if the failure is new.
func (t *Totals) kept() *keptplan.File {
	for _, kept := range t.keptFiles {
		if t.failure != nil && kept.Plan == t.failure.Plan {
			return &kept
		}
	}
	return &keptplan.File{}
}
