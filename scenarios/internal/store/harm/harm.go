// Package harm says what a store's violation means for a message, and which causes it needs. It decides no verdict.
package harm

import (
	"cmp"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// These violations neither double, lose nor block a message by themselves.
const (
	keptTooLong model.Harm = "KEPT TOO LONG"
	wrongResult model.Harm = "WRONG RESULT"
	// WrongAnswer misleads the caller, but has harmed no message yet.
	WrongAnswer model.Harm = "WRONG ANSWER"
)

// Of returns what a caller suffers who trusts the store's answers. One invariant can cause several harms, so the answer that has
// shown the violation decides where it can.
func Of(h *history.History, r *checker.Reason) model.Harm {
	switch r.Invariant {
	case model.AtMostOneEffect:
		return model.Doubled
	case model.NoLostEffect, model.BalanceKept:
		return model.Lost
	case model.EveryCallReturns, model.EveryMessageEnds:
		return model.Stuck
	case model.ForgottenAfterWindow:
		return keptTooLong
	case model.AttemptsCountClaims:
		return WrongAnswer
	}

	witness := &h.Operations[cmp.Or(r.ShownBy, r.WrongOperation)-1]
	hasRightState := r.Fields != nil && !slices.Contains(r.Fields, "state")
	switch {
	case hasRightState && slices.Contains(r.Fields, "result"):
		return wrongResult
	case isRefusal(witness) && !hasRightState:
		return ofRefusal(witness, r.Invariant)
	case r.Invariant == model.TakeoverAfterExpiry:
		return model.Stuck
	case checker.LeadsToTwoOwners(r.Invariant):
		return model.Doubled
	case witness.Granted() && r.Fields == nil:
		return model.Doubled
	}
	return WrongAnswer
}

func asksForMessage(o *history.Operation) bool {
	return o.Kind.Claims() || o.Kind == model.ApplyOnce || o.Kind == model.Deliver
}

func isRefusal(o *history.Operation) bool {
	if !asksForMessage(o) || o.Answer.Outcome != model.OK {
		return false
	}
	if o.Kind == model.Deliver {
		return o.Answer.DeliveryResult != model.ResultApplied
	}
	return !o.Answer.Yes
}

// ofRefusal takes a refusal without a state for "done", as most callers do.
func ofRefusal(o *history.Operation, violated model.InvariantID) model.Harm {
	saysBusy := o.Answer.State == model.Processing || (o.Kind == model.Deliver && o.Answer.DeliveryResult == model.ResultInFlight)
	switch {
	case checker.LeadsToTwoOwners(violated): // the refusal only shows that the record has changed
		return model.Doubled
	case o.Answer.State == model.Mismatch:
		return WrongAnswer
	case o.Answer.State == model.Done:
		return model.Lost
	case violated == model.TakeoverAfterExpiry:
		return model.Stuck
	case saysBusy: // the message comes again
		return WrongAnswer
	}
	return model.Lost
}

// Outcome completes "When a worker crashes, …".
func Outcome(h model.Harm) string {
	return map[model.Harm]string{
		model.Doubled: "the effect can happen twice",
		model.Lost:    "the message can be dropped without its effect",
		model.Stuck:   "no worker gets on with the message",
		keptTooLong:   "the store still has a record that should have ended",
		wrongResult:   "a duplicate gets another result than the stored one",
		WrongAnswer:   "the store misleads its caller",
	}[h]
}
