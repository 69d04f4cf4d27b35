package campaign

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
)

// harnessHint says what the harness may do wrong if the violation looks like that. It is empty otherwise.
func (g *Campaign) harnessHint(f *diagnose.Failure) string {
	if f.Judgement.Verdict != checker.Violated {
		return ""
	}
	byTime := []model.InvariantID{
		model.TakeoverAfterExpiry, model.NoEarlySteal, model.RememberedInWindow, model.ForgottenAfterWindow, model.AtMostOneEffect, model.PruneOnlyOldDone,
	}
	switch id := f.Judgement.Reason.Invariant; {
	case g.separate:
		return "Two workers do not see each other's records. If this is so only in the test, let Open return one store for each Env.Namespace, as scenarios.Shared does."
	case id == model.NoLostEffect && len(f.Result.History.Effects) == 0:
		return "Harness.Effects found no effect at all: does it read the place that the store writes to?"
	case g.Target.OpenConsumer != nil && g.program == nil && g.Target.Contract.Clock == model.CallerClock && !g.Server.Asked.Now.Load() && slices.Contains(byTime, id):
		return "The consumer never read Env.Now: if it uses the machine's clock instead, the kit cannot set its time."
	}
	return checker.ContractHint(f.Result.History, time.Now())
}
