package checker

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// ResultsWatched is in [Report.Facts] if the effects were read from the team's own data.
const ResultsWatched = "effects are watched by queries"

// RepeatsAccepted is in [Report.Facts] if the effects of a consume loop may happen twice.
const RepeatsAccepted = "effects may happen twice"

const relayScenario = "relay"

// OrderPerKey is in [Report.Facts] if the test of a relay has checked the order of the events.
const OrderPerKey = "events keep their order per key"

// OfHandler reports whether the test was that of a message handler, a consume loop or a relay, not of a store.
func (r *Report) OfHandler() bool {
	return r.Scenario == "handler" || r.Scenario == "loop" || r.Scenario == relayScenario
}

// Outcome says what a test of a handler, a consume loop or a relay has shown, without a dot at its end. Only a pass
// without doubts speaks of all messages.
func (r *Report) Outcome() string {
	switch {
	case r.Verdict == "":
		return "the run ended without a verdict"
	case r.Verdict == Violated:
		return "a plan violated an invariant"
	case r.isInDoubt() && len(r.Withdrawn) > 0:
		return "the failure of one plan was not confirmed"
	case r.isInDoubt():
		return "no bug was proved but doubts remain"
	case r.Scenario == relayScenario:
		return r.relayOutcome()
	}
	text := "each message had its effect exactly once"
	repeats := r.Counts.Unavoidable
	acceptsRepeats := slices.Contains(r.Facts, RepeatsAccepted)
	switch {
	case repeats > 0 && acceptsRepeats:
		text = "each message had its effect at least once"
	case slices.Contains(r.Facts, ResultsWatched):
		text = "the watched results equalled those of clean single deliveries"
	case repeats > 0:
		text = "no effect was lost, and no avoidable repeat happened"
	}
	text += r.exceptWithdrawn()
	if neededRisk(r) {
		text += " unless an accepted risk came true"
	}
	if r.Effects.None > 0 {
		text += fmt.Sprintf(", apart from %d that the %s has put aside", r.Effects.None, r.Scenario)
	}
	switch {
	case repeats == 0:
		return text
	case acceptsRepeats:
		return text + fmt.Sprintf(", with %d repeated effects, which the test accepts", repeats)
	}
	return text + "; the kit counted " + wording.Counted(repeats, "unavoidable repeat") + ", as after a crash between the effect and its record"
}

func (r *Report) isInDoubt() bool {
	return len(r.Doubts) > 0 || r.Verdict == Inconclusive || r.Verdict == Undecided
}

// exceptWithdrawn has no comma, because the headline of the page ends at the first one.
func (r *Report) exceptWithdrawn() string {
	if len(r.Withdrawn) == 0 {
		return ""
	}
	return " except where the server or the test set-up was at fault"
}

// Checked lists the invariants that the run was to check, and those that it found violated.
func (r *Report) Checked() []model.InvariantID {
	var ids []model.InvariantID
	switch {
	case r.Scenario == relayScenario:
		ids = []model.InvariantID{model.NoLostEffect, model.NoPhantomEvent, model.EventIDKept, model.EveryMessageEnds}
		if slices.Contains(r.Facts, OrderPerKey) {
			ids = append(ids, model.KeyOrderKept)
		}
	case r.OfHandler() && slices.Contains(r.Facts, RepeatsAccepted):
		ids = []model.InvariantID{model.NoLostEffect, model.EveryMessageEnds}
	case r.OfHandler():
		ids = []model.InvariantID{model.NoLostEffect, model.AtMostOneEffect, model.EveryMessageEnds}
	default:
		for _, i := range model.Invariants() {
			isUnchecked := slices.ContainsFunc(r.Unchecked, func(u UncheckedInvariant) bool { return u.Invariant == i.ID })
			if i.Kinds != nil && !isUnchecked {
				ids = append(ids, i.ID)
			}
		}
	}
	for i := range r.Reasons {
		ids = wording.AppendNew(ids, r.Reasons[i].Invariant)
	}
	return ids
}

func (r *Report) isViolated(u UncheckedInvariant) bool {
	isReason := func(reason Reason) bool { return reason.Invariant == u.Invariant }
	return slices.ContainsFunc(r.Reasons, isReason) || slices.ContainsFunc(r.Findings, func(f Finding) bool {
		return f.Invariant == u.Invariant || (f.Evidence != nil && slices.ContainsFunc(f.Evidence.Reasons, isReason))
	})
}

func (r *Report) relayOutcome() string {
	text := "each committed event was published and no other" + r.exceptWithdrawn()
	if r.Effects.None > 0 {
		text += fmt.Sprintf(", apart from %d that the relay has put aside", r.Effects.None)
	}
	if slices.Contains(r.Facts, OrderPerKey) {
		text += ", in order per key"
	}
	return text + fmt.Sprintf(", with %d %s under the same id", r.Counts.Unavoidable, wording.Plural(r.Counts.Unavoidable, "duplicate"))
}
