package campaign

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// runRandom runs random plans of one tier until there were enough, the time is over, or one fails. If several fail, the
// one with the lowest number counts.
func (g *Campaign) runRandom(ctx context.Context, tier plan.Tier, total *Totals) error {
	sandboxes, plans := g.size(tier)
	least := 0
	if g.Config.Complete && g.Config.Shard.Of == 0 && g.Target.LeftOut == nil && !g.spoiled { // new namespaces for the rest would cost more than its plans
		least = g.lacking(total)[planKind{tier: tier}]
	}
	if least > 0 {
		least = plansFor(least)
	}
	return g.runRandomPlans(ctx, tier, sandboxes, least, plans, total)
}

// runRandomPlans goes on after the time is over, until it has run the least.
func (g *Campaign) runRandomPlans(ctx context.Context, tier plan.Tier, sandboxes, least, plans int, total *Totals) error {
	first := g.plans[tier]
	var next atomic.Int64
	next.Store(int64(first))
	var stop atomic.Bool
	err := g.inSandboxes(ctx, min(sandboxes, plans), total, func(b *sandbox.Sandbox, own *Totals) error {
		judge := &checker.Judge{}
		for !stop.Load() && (time.Now().Before(g.until) || int(next.Load()) < first+least) {
			i := int(next.Add(1)) - 1
			if i >= first+plans {
				break
			}
			number := g.Config.Shard.PlanNumber(i)
			judge.CheckTwice = number%porcupineEvery == 0
			failed, err := g.runRandomPlan(ctx, b, own, judge, tier, number)
			if failed || err != nil {
				stop.Store(true)
				return err
			}
		}
		return nil
	})
	g.plans[tier] = min(int(next.Load()), first+plans)
	if total.failure == nil && total.notReproduced != nil {
		total.failure, err = total.notReproduced, nil
	}
	return err
}

// runRandomPlan runs the i-th plan of a tier. It returns true if the plan does not pass, and fails again by itself.
func (g *Campaign) runRandomPlan(ctx context.Context, b *sandbox.Sandbox, own *Totals, judge *checker.Judge, tier plan.Tier, i int) (failed bool, err error) {
	name := plan.Drawn{Tier: tier, Seed: g.Config.Seed, Number: i}
	p := g.Planner.Draw(g.Config.Seed, tier, i)
	r, j, err := runAndJudge(ctx, b, p, name.String, judge)
	if err != nil {
		return false, err
	}
	r.History.Seed = g.Config.Seed
	g.progress.count(&j)
	own.tally.AddRandom(p, r.History, &j)
	if j.Verdict == checker.Pass {
		b.AddPassed(p)
		return false, nil
	}
	first := &diagnose.Failure{Number: i, Plan: p, Result: r, Judgement: j}
	if g.spoiled {
		b.Discard()
		own.failure = first
		return true, nil
	}
	failure, reproduced := g.reproduce(ctx, b, first)
	if !reproduced {
		own.notReproduced = failure
		return false, nil
	}
	own.failure = failure
	return true, nil
}
