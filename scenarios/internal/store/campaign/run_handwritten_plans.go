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
	total.addGaps(handwritten.Gaps(g.Planner.Profile)...)
	isLeftOut := func(c handwritten.Case) bool { return slices.Contains(g.Config.Without, c.Plan.Tier) }
	return g.runAllCases(ctx, total, slices.DeleteFunc(handwritten.All(g.Planner.Profile), isLeftOut), until)
}

// runAllCases runs the cases as far as the time allows. Those that break the server run last, one at a time.
func (g *Campaign) runAllCases(ctx context.Context, total *Totals, cases []handwritten.Case, until time.Time) error {
	alone, parallel := partition(cases, func(c handwritten.Case) bool { return c.BreaksServer })
	if err := g.runCases(ctx, total, parallel, g.plansAtOnce(plan.Stepped), until); err != nil {
		return err
	}
	return g.runCases(ctx, total, alone, 1, until)
}

// runCases notes which cases have passed, and which ones the time did not suffice for.
func (g *Campaign) runCases(ctx context.Context, total *Totals, cases []handwritten.Case, sandboxes int, until time.Time) error {
	queue, sandboxes := handwritten.NewQueue(cases), min(sandboxes, len(cases))
	err := g.runQueue(ctx, total, queue, sandboxes, until)
	passed, open := queue.Names()
	total.soFar.HandWritten = append(total.soFar.HandWritten, passed...)
	total.addGaps(queue.Gaps()...)
	total.laterPlaces = append(total.laterPlaces, queue.Places()...)
	if failureIn(err) == nil && len(open) > 0 {
		total.missed.plans = append(total.missed.plans, open...)
		total.missed.time = max(total.missed.time, queue.Needed(sandboxes, g.callTime))
	}
	return err
}

func (g *Campaign) runQueue(ctx context.Context, total *Totals, queue *handwritten.Queue, sandboxes int, until time.Time) error {
	has := func(i int) bool {
		_, exists := queue.Case(i)
		return exists && time.Now().Before(until)
	}
	_, err := g.inSandboxes(ctx, sandboxes, has, func(b *sandbox.Sandbox, i int) error {
		started := time.Now()
		c, _ := queue.Case(i)
		fresh := c.Afresh || g.Target.FakeClock != nil // a new fake clock is about to cross midnight
		played, err := g.play(ctx, b, c.Plan, playOptions{fresh: fresh, checkTwice: len(c.Plan.Keys) <= mostKeysCheckedTwice})
		if err != nil {
			return err
		}
		total.addPlan(played, writtenPlan)
		if played.Passed() {
			queue.Pass(i, played.Result.Traffic, time.Since(started))
		}
		return g.confirm(ctx, b, played)
	})
	return err
}
