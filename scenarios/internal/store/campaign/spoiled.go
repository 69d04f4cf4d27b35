package campaign

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Again runs one tier of a finished campaign against its store, which may be spoiled on purpose. A tier of random plans runs
// exactly the plans that the campaign had time for. Violations are expected, so it ends at the first one.
func (g *Campaign) Again(ctx context.Context, t target.Target, tier plan.Tier) (*Totals, error) {
	settings := *g.Config
	settings.Only = []plan.Tier{tier}
	settings.Verbose = false
	shared := *t.Harness
	shared.Server = adapters.Server{} // no plan may break the server, because other saboteurs use it meanwhile
	t.Harness = &shared
	profile := target.NewProfile(t, g.found)
	profile.CallsInTime = g.Planner.Profile.CallsInTime
	again := &Campaign{
		Target: t, Config: &settings, Server: g.Server, Planner: generate.NewPlanner(profile), found: g.found, spoiled: true,
		started: time.Now(), plans: map[plan.Tier]int{}, chaosPlans: map[bool]int{},
	}
	if tier != plan.Stepped && tier != plan.Concurrent {
		return again.Run(ctx)
	}
	total := newTotals()
	sandboxes, _ := again.size(tier)
	var next atomic.Int64
	err := again.inSandboxes(ctx, sandboxes, total, func(b *sandbox.Sandbox, own *Totals) error {
		judge := &checker.Judge{}
		for n := int(next.Add(1)); n <= g.plans[tier]; n = int(next.Add(1)) {
			if failed, err := again.runRandomPlan(ctx, b, own, judge, tier, n-1); failed || err != nil {
				next.Store(int64(g.plans[tier])) // stops the other sandboxes
				return err
			}
		}
		return nil
	})
	return total, err
}
