package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// runHandwritten runs the hand-written plans and the search. Plans of a tier that is left out are left out, too.
func (g *Campaign) runHandwritten(ctx context.Context, total *Totals) error {
	if g.Config.HasTier(plan.Handwritten) {
		total.gaps = append(total.gaps, handwritten.Gaps(g.Planner.Profile)...)
		err := g.runAllCases(ctx, slices.DeleteFunc(handwritten.All(g.Planner.Profile), func(c handwritten.Case) bool {
			return slices.Contains(g.Config.Without, c.Plan.Tier)
		}), total)
		if err != nil || total.failure != nil && total.failure.Plan.Tier != plan.Concurrent { // a schedule shows a race without luck
			return err
		}
		if err := g.lookForCap(ctx, total); err != nil {
			return err
		}
		if total.failure != nil && total.failure.Result.Flood.IsWrong {
			return nil
		}
	}
	return g.searchPairs(ctx, total)
}

// runAllCases runs the cases as far as the time allows. Those that break the server run last, one at a time.
func (g *Campaign) runAllCases(ctx context.Context, cases []handwritten.Case, total *Totals) error {
	var parallel, alone []handwritten.Case
	for _, c := range cases {
		if c.BreaksServer {
			alone = append(alone, c)
		} else {
			parallel = append(parallel, c)
		}
	}
	sandboxes, _ := g.size(plan.Stepped)
	if err := g.runCases(ctx, parallel, sandboxes, total); err != nil || total.failure != nil {
		return err
	}
	return g.runCases(ctx, alone, 1, total)
}

func (g *Campaign) runCases(ctx context.Context, cases []handwritten.Case, sandboxes int, total *Totals) error {
	queue, sandboxes := handwritten.NewQueue(cases), min(sandboxes, len(cases))
	err := g.inSandboxes(ctx, sandboxes, total, func(b *sandbox.Sandbox, own *Totals) error {
		judge := &checker.Judge{}
		for own.failure == nil && ctx.Err() == nil && time.Now().Before(g.until) {
			i, c, more := queue.Take()
			if !more {
				return nil
			}
			if err := g.runCase(ctx, b, own, judge, queue, i, c); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	if total.failure == nil && total.notReproduced != nil {
		total.failure, err = total.notReproduced, nil
	}
	passed, open := queue.Names()
	total.handwritten = append(total.handwritten, passed...)
	total.gaps = append(total.gaps, queue.Gaps()...)
	total.laterPlaces = append(total.laterPlaces, queue.Places()...)
	if total.failure == nil && len(open) > 0 {
		total.missed.plans = append(total.missed.plans, open...)
		total.missed.need(queue.Needed(sandboxes, g.callTime), slowBudgets*handwrittenEnd)
	}
	return err
}

func (g *Campaign) runCase(ctx context.Context, b *sandbox.Sandbox, own *Totals, judge *checker.Judge, queue *handwritten.Queue, i int, c handwritten.Case) error {
	started := time.Now()
	judge.ByKey = c.Plan.Tier == plan.Chaos
	judge.CheckTwice = len(c.Plan.Keys) <= mostKeysCheckedTwice
	if c.Afresh || g.Target.FakeClock != nil { // a new fake clock is about to cross midnight
		b.Discard()
	}
	r, j, err := runAndJudge(ctx, b, c.Plan, c.Plan.OneLine, judge)
	if err != nil {
		queue.Stop()
		return err
	}
	r.History.Seed = g.Config.Seed
	g.progress.count(&j)
	own.tally.AddHandwritten(r.History, &j)
	if j.Verdict != checker.Pass {
		f := &diagnose.Failure{Number: i, Plan: c.Plan, Result: r, Judgement: j}
		if g.metPause(f) { // a later plan may force what chance has shown
			own.notReproduced = f
			b.Discard()
			return nil
		}
		queue.Stop()
		own.failure = f
		if len(b.Passed()) > 0 && !g.spoiled {
			own.failure, _ = g.reproduce(ctx, b, f)
		}
		b.Discard()
		return nil
	}
	b.AddPassed(c.Plan)
	queue.Pass(i, r.Traffic, time.Since(started))
	return nil
}
