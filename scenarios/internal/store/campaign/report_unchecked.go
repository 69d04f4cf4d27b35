package campaign

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// uncheckedInvariants lists the invariants that this run did not check, with the reason. Some were measured all the same.
func (g *Campaign) uncheckedInvariants(r *checker.Report, t *Totals) []checker.UncheckedInvariant {
	var cells []checker.UncheckedInvariant
	add := func(id model.InvariantID, why string) {
		cells = append(cells, checker.UncheckedInvariant{Invariant: id, Why: why})
	}
	offered := g.Target.Operations(&g.found)
	for _, i := range model.Invariants() {
		if i.ID == model.StaleClaimRefused && g.completesByKey() {
			cells = append(cells, g.uncheckedLateOwner(r.Counts))
			continue
		}
		ofHandlers := i.Kinds == nil
		byTTL := i.ID == model.ForgottenAfterWindow && g.found.Lacks(model.Prune) && g.Target.Contract.Retention == model.ByItself
		byKey := g.found.CommitsByKey && slices.Contains(i.Kinds, model.ApplyOnce) // an invariant of effects
		if ofHandlers || byTTL || byKey || slices.ContainsFunc(i.Kinds, func(k model.Kind) bool { return slices.Contains(offered, k) }) {
			continue
		}
		why := g.Target.WhyUnchecked(i.Kinds, g.found.Plugged)
		switch {
		case i.ID == model.NoLostEffect:
			why = g.whyLossIsUnchecked(r, t)
		case g.Target.Contract.ClaimIsMark && slices.Contains(i.Kinds, model.CommitEffect):
			why = "a Marker has no Complete"
		}
		if why != "" {
			add(i.ID, why)
		}
	}
	for _, u := range g.uncheckedByContract() {
		if u.is && !slices.ContainsFunc(cells, func(c checker.UncheckedInvariant) bool { return c.Invariant == u.id }) {
			add(u.id, u.why)
		}
	}
	for _, w := range g.Target.Contract.Waivers {
		add(w.Invariant, "waived: "+w.Reason)
	}
	return cells
}

// whyLossIsUnchecked is empty if a store that commits no effect has earned NoLostEffect. The workers of the chaos tier acknowledge a
// message only if the store has called it DONE, and the kit counts their work. So the store has lost none if each has had its work.
func (g *Campaign) whyLossIsUnchecked(r *checker.Report, t *Totals) string {
	switch {
	case g.claimFillsWindow():
		return "a crash blocks a message for its whole dedup window"
	case g.hidesReasonOfRefusal():
		return "Begin does not say whether a message is held or DONE"
	case len(g.Target.Contract.Waivers) > 0:
		return "a waived invariant may hide a loss"
	case slices.ContainsFunc(r.Matrix, func(c checker.MatrixCell) bool { return c.Lost > 0 }):
		return "a message of the chaos tier has had no effect"
	case t.failure != nil, g.Target.LeftOut != nil:
		return "a plan has failed"
	case r.Counts.ChaosFaults == 0:
		return "the chaos tier has not run"
	}
	return ""
}

type uncheckedIf struct {
	is  bool
	id  model.InvariantID
	why string
}

func (g *Campaign) uncheckedByContract() []uncheckedIf {
	c, p := g.Target.Contract.WithDefaults(), g.Planner.Profile
	longWindow := p.WindowIsTooLong()
	return []uncheckedIf{
		{!p.Restarts(), model.SurvivesRestart, p.WhyNotTried(plan.ClassServerCrash)},
		{c.LosesOnCrash, model.SurvivesRestart, "a crash or a restart may lose acknowledged records"},
		{c.NoAttempts, model.AttemptsCountClaims, "the store does not count attempts"},
		{c.LeaseIsRecord, model.AttemptsCountClaims, "an expired claim leaves no record, so attempts start again"},
		{c.NoLease, model.NoEarlySteal, "a claim is final"},
		{c.NoLease, model.TakeoverAfterExpiry, "a claim is final"},
		{c.TokenPerRecord && p.Fences, model.StaleClaimRefusedAfterForgetting, "tokens start again after Prune"},
		{longWindow, model.RememberedInWindow, "beyond " + p.LongestWindow().String() + ": without " + p.SkipsBy() + " the kit would have to wait for the whole window"},
		{longWindow && c.Retention == model.ByItself, model.ForgottenAfterWindow,
			"the store forgets after more than " + p.LongestWindow().String() + ": give the test's store a short Window or TTL"},
		{g.Target.Upstream != "" && g.Target.Control == nil, model.EveryCallReturns, "without Control no time bound is checked"},
	}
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
