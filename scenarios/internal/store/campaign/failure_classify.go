package campaign

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/harm"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// classify says what a small failure needs, and how the run can go on.
func (g *Campaign) classify(f *diagnose.Failure) (found finding) {
	reason, h := f.Judgement.Reason, f.Result.History
	switch {
	case g.Config.StopsAtFirst:
		return found
	case f.Blocked:
		found.Finding = g.blockedFinding(f)
		found.nextTarget = new(g.Target.Accepting(assumedRisk(model.CrashBlocksMessage)))
		return found
	case reason == nil:
		return found
	case f.Result.Flood.IsWrong:
		found.Invariant = reason.Invariant
		found.suspect = suspectCap
		return found
	case g.mayBeCap(f):
		return g.offerCap(reason.Invariant)
	case g.hasNoClaim(shownOperations(h, reason)):
		return g.withoutClaim(reason.Invariant)
	}
	var stated model.Contract
	found.Finding, stated = stores.KnownLimit(h)
	found.Invariant = reason.Invariant
	found.call = h.Operations[reason.WrongOperation-1].Kind
	if found.Lines != nil {
		found.offersDesign = !slices.Equal(history.FactsOf(stated), history.FactsOf(h.Contract))
		found.nextTarget = new(g.Target.Under(stated))
		return found
	}
	part := target.FirstBefore(optionalParts(h.Contract), h, cmp.Or(reason.ShownBy, reason.WrongOperation))
	if part == nil || reason.Invariant == model.EveryCallReturns { // each hung call costs the watchdog's whole time
		return found
	}
	found.part = *part
	found.nextTarget = new(g.Target)
	found.nextTarget.LeftOut = append(slices.Clip(g.Target.LeftOut), *part)
	return found
}

// withoutClaim is the finding for a store that writes no claim. The run goes on with one worker at a time.
func (g *Campaign) withoutClaim(id model.InvariantID) (found finding) {
	found.Invariant = id
	found.call = model.Begin
	found.Needs = "This needs only a duplicate that comes while the first worker is at work."
	found.Fix = "Let Begin refuse a message that another worker has, with a safe claim. " +
		"If you can live with that race, test the store with its caller in scenarios.Idempotent, and state scenarios.AtLeastOnce(). " +
		"That gives up each check for a second effect."
	found.NeedsRecipe = true
	found.suspect = suspectNoClaim
	found.nextTarget = new(g.Target)
	found.nextTarget.LeftOut = append(slices.Clip(g.Target.LeftOut), secondWorker())
	return found
}

// pastRow lets the run go on after a finding that needs no optional part, so that it can fill the other rows of the table. It leaves
// out each failure with the causes of that finding. If those are in every plan, the run ends.
func (g *Campaign) pastRow(found finding) finding {
	f := found.failure
	if g.Config.StopsAtFirst || g.Config.LeavesTableOpen || found.nextTarget != nil {
		return found
	}
	if f == nil || !f.Violated() || found.suspect == suspectCap {
		return found
	}
	h, reason := f.Result.History, f.Judgement.Reason
	if harm.Of(h, reason) == harm.WrongAnswer {
		return g.pastWrongAnswer(found)
	}
	causes := harm.Row(h, reason, nil)
	isEverywhere := len(causes) == 0 || causes[0] == rows.Redelivery
	if isEverywhere || reason.Invariant == model.EveryCallReturns {
		return found
	}
	leftOut := append(slices.Clip(g.Target.LeftOut), target.Optional{
		Name: fmt.Sprintf("the cause %q", rows.When(causes...)),
		In:   func(calls []*history.Operation) bool { return rows.Includes(harm.AllCauses(h.Contract, calls), causes) },
	})
	if !target.LeaveOut(leftOut, h, reason.Invariant, reason.WrongOperation, cmp.Or(reason.ShownBy, reason.WrongOperation)) {
		return found // the calls on its own message do not show those causes
	}
	found.nextTarget = new(g.Target)
	found.nextTarget.LeftOut = leftOut
	found.leavesRowOut = true
	return found
}

// pastWrongAnswer leaves out only the same wrong answer, after any cause. It has harmed no message, so it must not hide a harm in its row.
func (g *Campaign) pastWrongAnswer(found finding) finding {
	h, reason := found.failure.Result.History, found.failure.Judgement.Reason
	call := h.Operations[reason.WrongOperation-1].Kind
	found.nextTarget = new(g.Target)
	found.nextTarget.LeftOut = append(slices.Clip(g.Target.LeftOut), target.Optional{
		Name:      fmt.Sprintf("a violation of %s by %s", reason.Invariant, run.MethodOf(call)),
		In:        func([]*history.Operation) bool { return true },
		Invariant: reason.Invariant,
		WrongCall: call,
	})
	found.leavesRowOut = true
	return found
}
