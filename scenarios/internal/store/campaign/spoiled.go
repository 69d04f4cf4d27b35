package campaign

import (
	"context"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Again runs one tier of a finished campaign against its store, which may be spoiled on purpose. A tier of random plans runs
// exactly the plans that the finished run had time for. Violations are expected, so it ends at the first one.
func (g *Campaign) Again(ctx context.Context, finished *Totals, t target.Target, tier plan.Tier) (*Totals, error) {
	settings := *g.Config
	settings.Only = []plan.Tier{tier}
	settings.Verbose = false
	shared := *t.Harness
	shared.Server = adapters.Server{} // no plan may break the server, because other saboteurs use it meanwhile
	t.Harness = &shared
	again := newCampaign(g.facts, t, &settings)
	again.spoiled = true
	if tier != plan.Stepped && tier != plan.Concurrent {
		return again.Run(ctx)
	}
	total := newTotals()
	err := again.runRandomPlans(ctx, total, tier, func(job int) bool { return job < finished.drawn[planKind{tier: tier}] })
	total.failure = failureIn(err)
	if total.failure != nil {
		return total, nil
	}
	return total, err
}
