package campaign

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// runRandom returns the phase of one tier's random plans.
func (g *Campaign) runRandom(tier plan.Tier) phaseFunc {
	return func(ctx context.Context, total *Totals, until time.Time) error {
		_, plans := g.size(tier)
		return g.runRandomPlans(ctx, total, tier, upTo(plans, g.leastRandomPlans(total, tier), until))
	}
}

// leastRandomPlans run even if the time is over. To leave them to topUp would take new namespaces, which cost more than the plans.
func (g *Campaign) leastRandomPlans(total *Totals, tier plan.Tier) int {
	if !g.Config.Complete || g.Config.Shard.Of > 0 || g.Target.LeftOut != nil {
		return 0
	}
	if missing := g.lacking(total)[planKind{tier: tier}]; missing > 0 {
		return plansFor(missing)
	}
	return 0
}

// runRandomPlans runs the next plans of a tier.
func (g *Campaign) runRandomPlans(ctx context.Context, total *Totals, tier plan.Tier, has func(job int) bool) error {
	first := total.drawn.random[tier]
	started, err := g.inSandboxes(ctx, g.sandboxesFor(tier), jobs{
		has: has,
		do: func(b *sandbox.Sandbox, job int) error {
			return g.runRandomPlan(ctx, b, total, tier, g.Config.Shard.PlanNumber(first+job))
		},
	})
	total.drawn.random[tier] += started
	return total.orNotReproduced(err)
}

// runRandomPlan ends the phase if the plan does not pass, and fails again by itself.
func (g *Campaign) runRandomPlan(ctx context.Context, b *sandbox.Sandbox, total *Totals, tier plan.Tier, number int) error {
	played, err := g.playDrawn(ctx, b, tier, number)
	if err != nil {
		return err
	}
	g.progress.count(&played.Judgement)
	total.count((*tally).AddRandom, played)
	if played.Passed() {
		b.AddPassed(played.Plan)
		return nil
	}
	if g.spoiled {
		return failedPlan{played}
	}
	failure, reproduced := g.reproduce(ctx, b, played)
	if !reproduced {
		total.failedOnce(number, failure)
		return nil
	}
	return failedPlan{failure}
}

func (g *Campaign) playDrawn(ctx context.Context, b *sandbox.Sandbox, tier plan.Tier, number int) (*diagnose.Played, error) {
	name := plan.Drawn{Tier: tier, Seed: g.Config.Seed, Number: number}
	return g.play(ctx, b, g.Planner.Draw(g.Config.Seed, tier, number), playOptions{drawn: &name, checkTwice: number%porcupineEvery == 0})
}
