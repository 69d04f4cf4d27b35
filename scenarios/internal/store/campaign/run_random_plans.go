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
		return g.runRandomPlans(ctx, total, tier, upTo(g.plansOf(tier), g.leastRandomPlans(total, tier), until))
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
	kind := planKind{tier: tier}
	started, err := g.runDrawn(ctx, total, g.sandboxesFor(tier), has, func(job int) plan.Drawn {
		return plan.Drawn{Tier: tier, Number: g.Config.Shard.PlanNumber(total.drawn[kind] + job)}
	})
	total.drawn[kind] += started
	return err
}

// runDrawn runs random plans of any tier, and returns how many it has started.
func (g *Campaign) runDrawn(ctx context.Context, total *Totals, sandboxes int, has func(job int) bool, planOf func(job int) plan.Drawn) (int, error) {
	return g.inSandboxes(ctx, sandboxes, has, func(b *sandbox.Sandbox, job int) error {
		played, err := g.playDrawn(ctx, b, planOf(job))
		if err != nil {
			return err
		}
		total.addPlan(played, drawnPlan)
		return g.confirm(ctx, b, played)
	})
}

// playDrawn draws the plan with the seed of the test.
func (g *Campaign) playDrawn(ctx context.Context, b *sandbox.Sandbox, d plan.Drawn) (*diagnose.Played, error) {
	d.Seed = g.Config.Seed
	p, err := g.Planner.DrawAgain(d)
	if err != nil {
		return nil, err
	}
	return g.play(ctx, b, p, playOptions{drawn: &d, checkTwice: d.Tier != plan.Chaos && d.Number%porcupineEvery == 0})
}
