package campaign

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// The model knows only the calls that a plan makes, so it would accuse a lock that renews itself in the background.

// refuseRenewingClaim returns an error if a holder sends requests between its calls and keeps its claim, while the claim of a
// crashed worker ends on time. It runs only after a violation, because it waits for a lease.
func (g *Campaign) refuseRenewingClaim(ctx context.Context) error {
	p := g.Planner.Profile
	hasRealLease := p.RealTime && p.OneCall == "" && !p.Contract.NoLease
	if !hasRealLease || !p.HasServer || g.earlierFindings > 0 {
		return nil
	}
	steps := handwritten.HolderBesideCrash(p)
	var holderSends bool
	watch := func(x *run.Execution, take func(...plan.Step) bool) {
		if !take(steps.Steps[0]) {
			return
		}
		holder := x.Sandbox.Proxy(1)
		afterClaim := holder.Requests()
		holderSends = take(steps.Steps[1:]...) && holder.Requests() > afterClaim
	}
	played, err := g.playAlone(ctx, steps, playOptions{leader: watch, leadsAll: true})
	if err != nil || !holderSends {
		return nil // the violation stands
	}
	calls := played.Result.History.Operations
	ofHolder, ofCrashed := &calls[len(calls)-2], &calls[len(calls)-1]
	if !isRefusal(ofHolder) || !ofCrashed.Granted() {
		return nil
	}
	return fmt.Errorf("scenarios: %s: the claim renews itself: its holder sent requests between its calls, and kept the message beyond "+
		"the lease. Test the function that takes the lock and does the work, with scenarios.Idempotent and the option RenewsClaims", g.Target.Name)
}
