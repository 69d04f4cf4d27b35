package stores

import (
	"cmp"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// MaxReasons limits how many causes a report lists.
const MaxReasons = 3

// furtherShare divides Judge.Timeout for all searches of further reasons together. Their weaker contracts allow many more orders of
// overlapping calls, and the first reason should not wait for that.
const furtherShare = 5

// furtherReasons looks for violations that the first reason does not explain, and returns all reasons, the one with the
// worst consequence first. After a wrong record, later answers about the same message look wrong, too. So only another
// message can show another cause then.
func (j *Judge) furtherReasons(h *history.History, first *checker.Reason) []checker.Reason {
	all := []checker.Reason{*first}
	timeLeft := newTimeBudget(j.Timeout).key / furtherShare
	j.timeLeft = &timeLeft
	defer func() { j.timeLeft = nil }()
	for len(all) < MaxReasons {
		contract, ok := Beyond(h.Contract, all...)
		if !ok {
			break
		}
		again := *h
		again.Contract = contract
		next := j.Judge(&again).Reason
		if timeLeft <= 0 {
			break // an unfinished search could name the wrong invariant
		}
		if next == nil || slices.ContainsFunc(all, func(r checker.Reason) bool { return explains(&r, next) }) {
			break
		}
		all = append(all, *next)
	}
	slices.SortStableFunc(all, func(a, b checker.Reason) int { return cmp.Compare(a.Consequence(), b.Consequence()) })
	return all
}

// explains reports whether another reason is no further cause: it may follow from r, or have the same cause.
func explains(r, other *checker.Reason) bool {
	sameMessage := r.Consumer == other.Consumer && r.MessageID == other.MessageID
	return sameMessage && r.Fields == nil || SameCause(r, other)
}

func symptomOf(e *spec.Event) checker.Symptom {
	switch {
	case completes(e.Kind) && e.Answer.Outcome == model.OK:
		return checker.AcceptedCompletion
	case e.Granted():
		return checker.GrantedClaim
	case e.Kind == model.Lookup || e.Kind.Claims() && e.Answer.Outcome == model.OK:
		return checker.ReadRecord
	}
	return ""
}

// oneCause lists invariants that one bug often violates together, depending on the plan.
func oneCause() [][]model.InvariantID {
	return [][]model.InvariantID{
		{model.AtMostOneEffect, model.NoLostEffect, model.BalanceKept, model.StaleClaimRefused, model.StaleClaimRefusedAfterForgetting},
		{model.ExclusiveClaim, model.NoEarlySteal, model.TakeoverAfterExpiry},
		{model.AttemptsCountClaims},
		{model.DoneStaysDone, model.RememberedInWindow, model.ForgottenAfterWindow, model.PruneOnlyOldDone},
		{model.TypedAnswers},
	}
}

// SameCause reports whether one bug may have violated both invariants. It prefers to say so, because a report should not
// list one bug twice.
func SameCause(a, b *checker.Reason) bool {
	together := func(ids []model.InvariantID) bool {
		return slices.Contains(ids, a.Invariant) && slices.Contains(ids, b.Invariant)
	}
	return a.Invariant == b.Invariant || slices.ContainsFunc(oneCause(), together) || a.Symptom == b.Symptom && a.Symptom != ""
}

// Beyond returns the contract of a store that may do what the reasons name. A violation of it has another cause. The
// result is false if no contract allows that.
func Beyond(c model.Contract, reasons ...checker.Reason) (model.Contract, bool) {
	c.Waivers = slices.Clone(c.Waivers)
	for _, r := range reasons {
		at := slices.IndexFunc(oneCause(), func(ids []model.InvariantID) bool { return slices.Contains(ids, r.Invariant) })
		if at < 0 {
			return c, false
		}
		for _, id := range oneCause()[at] {
			c.Waivers = append(c.Waivers, model.Waiver{Invariant: id, Reason: "a cause that is known already"})
		}
	}
	return c, true
}
