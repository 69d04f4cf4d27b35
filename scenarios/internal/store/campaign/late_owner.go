package campaign

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// completesByKey reports whether the store cannot refuse an owner that comes back after another worker has taken its
// message over, because a completion names no claim.
func (g *Campaign) completesByKey() bool {
	return g.Target.HasLateOwners(&g.found) && g.Target.CompletesByClaim(&g.found) == ""
}

// uncheckedLateOwner says how the store treated completions by other workers than the owner.
func (g *Campaign) uncheckedLateOwner(measured checker.Counts) checker.UncheckedInvariant {
	u := checker.UncheckedInvariant{
		Invariant: model.StaleClaimRefused, Why: "no Fencer", Broken: measured.AcceptedFromOthers, Of: measured.CompletedByOthers,
	}
	if why := g.Target.Contract.CompletesByKey; why != "" {
		u.Why = "completes by key: " + why
	}
	return u
}

// withOpenDecision makes a pass inconclusive if nobody has decided about late owners. It is no open question if the store
// refused every such call, as a store does whose handles remember their claims. The stepped tier makes these calls.
func (g *Campaign) withOpenDecision(r checker.Report) checker.Report {
	of, accepted := r.Counts.CompletedByOthers, r.Counts.AcceptedFromOthers
	refusedAll := of > 0 && accepted == 0
	if !g.completesByKey() || refusedAll || g.Target.Contract.CompletesByKey != "" || !g.Config.HasTier(plan.Stepped) {
		return r
	}
	if r.Limit != "" {
		r.Limit += "; also, "
	}
	r.Verdict, r.OnlyMissed = checker.Inconclusive, false
	r.Limit += fmt.Sprintf("a late owner can complete a message that another worker has taken over, because Complete names no claim "+
		"(%s violated %d times of %d): implement CompleteClaim (model.Fencer), or state in Contract.CompletesByKey why this is right for your store",
		model.StaleClaimRefused, accepted, of)
	return r
}
