package campaign

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// noteExcused keeps a witness for each accepted risk: the shortest history that passes only because of that risk.
func (t *Totals) noteExcused(h *history.History, j *stores.Judgement) {
	for _, risks := range j.Excused {
		for _, risk := range risks {
			if known := t.witnesses[risk]; known == nil || len(h.Operations) < len(known.Operations) {
				t.witnesses[risk] = h
			}
		}
	}
}

// acceptedRisks says what the run saw of each risk that the test accepts.
func (g *Campaign) acceptedRisks(t *Totals) (risks []checker.AcceptedRisk) {
	for _, a := range g.Target.Contract.Accepted {
		risk := checker.AcceptedRisk{Acceptance: a, Seen: g.seenWithoutWitness(a.Risk, t)}
		if h := t.witnesses[a.Risk]; h != nil {
			// The witness is judged again without the risk, so that the checker explains the harm.
			isThisRisk := func(other model.Acceptance) bool { return other == a }
			strict := *h
			strict.Contract.Accepted = slices.DeleteFunc(slices.Clone(h.Contract.Accepted), isThisRisk)
			if r := stores.Check(&strict); r.Verdict == checker.Violated {
				r.Reasons = r.Reasons[:1]
				risk.Seen = harmOf(a.Risk, &h.Operations[r.Reasons[0].WrongOperation-1])
				risk.Steps = r.Explain()
				risk.Evidence = findings.EvidenceOf(&r)
			}
		}
		witness := cmp.Or(t.fallbacks[model.StoreError], t.fallbacks[model.Shutdown])
		if a.Risk == target.FailingOpen && witness.steps != "" {
			risk.Seen = "a call reports success although its request has failed"
			risk.Steps = witness.steps
			risk.Evidence = witness.evidence
		}
		risks = append(risks, risk)
	}
	return risks
}

func harmOf(risk model.Risk, excused *history.Operation) string {
	switch {
	case risk == model.ReleaseAfterComplete:
		return "a release after the completion lets the message be handled again"
	case excused.Kind == model.Release:
		return "a late worker can release the message of its successor"
	}
	return "a message can be handled again after the call of a late worker"
}

func (g *Campaign) seenWithoutWitness(risk model.Risk, t *Totals) string {
	p := g.Planner.Profile
	switch {
	case risk == model.CrashBlocksMessage && p.Contract.ClaimIsMark:
		return "after a crash or a fault, a message is dropped for as long as its mark lasts"
	case risk == model.CrashBlocksMessage && p.BlocksForEver():
		return "after a crash or a fault, a message is blocked for ever"
	case risk == model.CrashBlocksMessage && p.FixedLease >= p.Contract.Window:
		return fmt.Sprintf("after a crash or a fault, a message is blocked for %v", p.FixedLease)
	case risk == target.FailingOpen && g.found.StoresKey != nil:
		return "a key that the server refuses gets through each time"
	case risk == model.LateWorker && g.completesByKey() && t.soFar.Counts.AcceptedFromOthers > 0:
		return "a late worker can complete the message of its successor"
	}
	ranAllHandwritten := len(t.soFar.HandWritten) > 0 && len(t.missed.plans) == 0
	if t.failure != nil || !ranAllHandwritten || !g.Config.HasTier(plan.Stepped) {
		return "no plan that ran has needed it"
	}
	return "no plan has needed it, so the line can go"
}
