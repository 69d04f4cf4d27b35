package stores

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// brokenDesign explains an answer that breaks the rule of a cap or a fingerprint. For other answers it returns no invariant.
func brokenDesign(rules *spec.Rules, found *violation) (id model.InvariantID, why string) {
	if found.event.Others > 0 {
		return brokenCap(rules, found)
	}
	return brokenFingerprint(found)
}

// brokenCap explains a wrong answer that came after many other messages.
func brokenCap(rules *spec.Rules, found *violation) (id model.InvariantID, why string) {
	e := found.event
	switch {
	case found.before.AllAbsent():
		return model.KeysIndependent, fmt.Sprintf("the message was new, after %d others", e.Others)
	case !e.Answer.Yes:
		return model.DoneStaysDone, fmt.Sprintf("its result or fingerprint has changed while %d other messages came", e.Others)
	case !found.mayHaveBeen(model.Done) && e.Kind.Claims() && !rules.ClaimIsMark:
		return model.ExclusiveClaim, fmt.Sprintf("the earlier claim was live, and only %d other messages had come since", e.Others)
	case rules.Cap > 0:
		return model.RememberedInWindow, fmt.Sprintf("only %d other messages had come since, and Cap is %d", e.Others, rules.Cap)
	}
	return model.RememberedInWindow, fmt.Sprintf("only %d other messages had come since", e.Others)
}

// brokenFingerprint explains an answer that gets the payload's fingerprint wrong. For other answers it returns no invariant.
func brokenFingerprint(found *violation) (id model.InvariantID, why string) {
	if len(found.before) == 0 {
		return "", ""
	}
	e := found.event
	samePayload := slices.ContainsFunc(found.before, func(s spec.KeyState) bool { return s.State != model.Absent && s.Payload == e.Payload })
	wasDoneWithOtherPayload := found.mayHaveBeen(model.Done) && !samePayload
	isRefusal := e.Answer.Outcome == model.OK && !e.Answer.Yes
	switch {
	case e.Answer.State == model.Mismatch && samePayload:
		return model.TypedAnswers, "the payload is that of the record's claim"
	case e.Answer.State == model.Mismatch && found.before.AllAbsent():
		return model.TypedAnswers, "the record was gone, so each payload is new"
	case e.Answer.State == model.Mismatch:
		return model.TypedAnswers, "it handed out the result of another payload"
	case wasDoneWithOtherPayload && e.Kind.Claims() && isRefusal:
		return model.TypedAnswers, "the message was completed with another payload"
	}
	return "", ""
}

// mayHaveBeen reports whether the record can have had this state before the wrong answer.
func (f *violation) mayHaveBeen(state model.State) bool {
	return slices.ContainsFunc(f.before, func(s spec.KeyState) bool { return s.State == state })
}

// explainsPayload reports whether the violation of an invariant can leave a record with another fingerprint.
func explainsPayload(id model.InvariantID) bool {
	return isOneOf(id, model.StaleClaimRefused, model.StaleClaimRefusedAfterForgetting, model.KeysIndependent,
		model.ForgottenAfterWindow, model.SurvivesRestart)
}

func isOneOf[T comparable](value T, options ...T) bool { return slices.Contains(options, value) }
