package checker

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
)

// brokenDesign explains an answer that breaks the rule of a cap or a fingerprint. For other answers it returns no invariant.
func brokenDesign(rules *model.Rules, found *violation) (id model.InvariantID, why string) {
	e := found.event
	was := func(is func(model.KeyState) bool) bool { return slices.ContainsFunc(found.before, is) }
	wasDone := was(func(s model.KeyState) bool { return s.State == model.Done })
	samePayload := was(func(s model.KeyState) bool { return s.State != model.Absent && s.Payload == e.Payload })
	switch {
	case e.Others > 0 && found.before.AllAbsent():
		return model.KeysIndependent, fmt.Sprintf("the message was new, after %d others", e.Others)
	case e.Others > 0 && !e.Answer.Yes:
		return model.DoneStaysDone, fmt.Sprintf("its result or fingerprint has changed while %d other messages came", e.Others)
	case e.Others > 0 && !wasDone && e.Kind.Claims() && !rules.ClaimIsMark:
		return model.ExclusiveClaim, fmt.Sprintf("the earlier claim was live, and only %d other messages had come since", e.Others)
	case e.Others > 0 && rules.Cap > 0:
		return model.RememberedInWindow, fmt.Sprintf("only %d other messages had come since, and Cap is %d", e.Others, rules.Cap)
	case e.Others > 0:
		return model.RememberedInWindow, fmt.Sprintf("only %d other messages had come since", e.Others)
	case len(found.before) == 0:
	case e.Answer.State == model.Mismatch && samePayload:
		return model.TypedAnswers, "the payload is that of the record's claim"
	case e.Answer.State == model.Mismatch && found.before.AllAbsent():
		return model.TypedAnswers, "the record was gone, so each payload is new"
	case e.Answer.State == model.Mismatch:
		return model.TypedAnswers, "it handed out the result of another payload"
	case wasDone && !samePayload && e.Kind.Claims() && e.Answer.Outcome == model.OK && !e.Answer.Yes:
		return model.TypedAnswers, "the message was completed with another payload"
	}
	return "", ""
}

// explainsPayload reports whether the violation of an invariant can leave a record with another fingerprint.
func explainsPayload(id model.InvariantID) bool {
	return slices.Contains([]model.InvariantID{
		model.StaleClaimRefused, model.StaleClaimRefusedAfterForgetting, model.KeysIndependent, model.ForgottenAfterWindow, model.SurvivesRestart,
	}, id)
}
