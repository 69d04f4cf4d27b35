package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// runHandwritten leaves out the plans of a tier that the test leaves out.
func (g *Campaign) runHandwritten(ctx context.Context, total *Totals, until time.Time) error {
	total.gaps = append(total.gaps, handwritten.Gaps(g.Planner.Profile)...)
	isLeftOut := func(c handwritten.Case) bool { return slices.Contains(g.Config.Without, c.Plan.Tier) }
	return g.runAllCases(ctx, total, slices.DeleteFunc(handwritten.All(g.Planner.Profile), isLeftOut), until)
}

// runAllCases runs the cases as far as the time allows. Those that break the server run last, one at a time.
func (g *Campaign) runAllCases(ctx context.Context, total *Totals, cases []handwritten.Case, until time.Time) error {
	var parallel, alone []handwritten.Case
	for _, c := range cases {
		if c.BreaksServer {
			alone = append(alone, c)
		} else {
			parallel = append(parallel, c)
		}
	}
	sandboxes, _ := g.size(plan.Stepped)
	if err := g.runCases(ctx, total, parallel, sandboxes, until); err != nil {
		return err
	}
	return g.runCases(ctx, total, alone, 1, until)
}

// runCases notes which cases have passed, and which ones the time did not suffice for.
func (g *Campaign) runCases(ctx context.Context, total *Totals, cases []handwritten.Case, sandboxes int, until time.Time) error {
	queue, sandboxes := handwritten.NewQueue(cases), min(sandboxes, len(cases))
	err := g.runQueue(ctx, total, queue, sandboxes, until)
	passed, open := queue.Names()
	total.handwritten = append(total.handwritten, passed...)
	total.gaps = append(total.gaps, queue.Gaps()...)
	total.laterPlaces = append(total.laterPlaces, queue.Places()...)
	if failureIn(err) == nil && len(open) > 0 {
		total.missed.plans = append(total.missed.plans, open...)
		total.missed.need(queue.Needed(sandboxes, g.callTime), slowBudgets*slowFixedFraction)
	}
	return err
}

func (g *Campaign) runQueue(ctx context.Context, total *Totals, queue *handwritten.Queue, sandboxes int, until time.Time) error {
	_, err := g.inSandboxes(ctx, sandboxes, jobs{
		has: func(i int) bool {
			_, exists := queue.Case(i)
			return exists && time.Now().Before(until)
		},
		do: func(b *sandbox.Sandbox, i int) error { return g.runCase(ctx, b, total, queue, i) },
	})
	return total.orNotReproduced(err)
}

func (g *Campaign) runCase(ctx context.Context, b *sandbox.Sandbox, total *Totals, queue *handwritten.Queue, i int) error {
	started := time.Now()
	c, _ := queue.Case(i)
	fresh := c.Afresh || g.Target.FakeClock != nil // a new fake clock is about to cross midnight
	played, err := g.play(ctx, b, c.Plan, playOptions{fresh: fresh, checkTwice: len(c.Plan.Keys) <= mostKeysCheckedTwice})
	if err != nil {
		return err
	}
	g.progress.count(&played.Judgement)
	total.count((*tally).AddHandwritten, played)
	switch {
	case played.Passed():
		b.AddPassed(c.Plan)
		queue.Pass(i, played.Result.Traffic, time.Since(started))
		return nil
	case g.metPause(played), g.needsLuckOnAgedData(ctx, played): // a later plan may force what chance has shown
		total.failedOnce(i, played)
		b.Discard()
		return nil
	case len(b.Passed()) > 0 && !g.spoiled:
		played, _ = g.reproduce(ctx, b, played)
	}
	return failedPlan{played}
}
