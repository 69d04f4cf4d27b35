package checker

import (
	"github.com/effectonce/effectonce/model"
)

// Symptom is the kind of answer that showed a violation. One bug often shows in the same kind of answer.
type Symptom string

// The symptoms.
const (
	AcceptedCompletion Symptom = "accepted completion" // of a store that does not check who completes
	GrantedClaim       Symptom = "granted claim"       // of a store that does not check who else has one
	ReadRecord         Symptom = "read record"         // of a store that answers from a cache
)

// Consequence ranks a reason, the worst consequence first: a lost or repeated effect, a message that two workers process or none,
// another wrong record, a wrong answer.
func (r *Reason) Consequence() int {
	switch {
	case len(r.Effects) > 1, r.Invariant == model.AtMostOneEffect, r.Invariant == model.NoLostEffect, r.Invariant == model.BalanceKept:
		return 0
	case LeadsToTwoOwners(r.Invariant), r.Invariant == model.TakeoverAfterExpiry:
		return 1
	case r.Invariant == model.TypedAnswers, r.Invariant == model.EveryCallReturns:
		return 3
	}
	return 2
}

// LeadsToTwoOwners reports whether a violation can make two workers process the same message.
func LeadsToTwoOwners(id model.InvariantID) bool {
	switch id {
	case model.StaleClaimRefused, model.StaleClaimRefusedAfterForgetting, model.ExclusiveClaim, model.NoEarlySteal,
		model.DoneStaysDone, model.RememberedInWindow, model.PruneOnlyOldDone, model.SurvivesRestart:
		return true
	}
	return false
}
