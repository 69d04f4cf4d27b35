package campaign

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// completesByKey reports whether the store cannot refuse an owner that comes back after another worker has taken its
// message over, because a completion names no claim.
func (g *Campaign) completesByKey() bool {
	return g.Target.HasLateOwners(&g.found) && g.Target.CompletesByClaim(&g.found) == ""
}

// uncheckedLateOwner says how the store treated completions by other workers than the owner.
func (g *Campaign) uncheckedLateOwner(measured checker.Counts) checker.UncheckedInvariant {
	u := checker.UncheckedInvariant{
		Invariant: model.StaleClaimRefused, Why: g.found.WithoutInterface("Fencer"),
		Broken: measured.AcceptedFromOthers, Of: measured.CompletedByOthers,
	}
	if why := g.Target.Contract.CompletesByKey; why != "" {
		u.Why = "completes by key: " + why
	}
	return u
}
