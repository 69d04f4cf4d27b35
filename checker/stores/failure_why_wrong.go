package stores

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// The texts in this file say what an answer contradicts. They name no cause, because an earlier call may have left the record
// wrong, and the answer may only show that.

// whyWrong returns why an answer violates an invariant. The text stands at the arrow and also follows "but" in the
// sentence. It is empty if only the record's state can say it.
func (j *Judge) whyWrong(rules *spec.Rules, id model.InvariantID, found *violation, shown []int, other *model.Key) string {
	if broken, why := brokenDesign(rules, found); broken == id {
		return why
	}
	e := found.event
	prunedLater := func(id int) bool { return id > e.ID && removedRecords(&j.events[id-1]) }
	switch {
	case hidesFailure(e):
		return "its effect had failed, and the error is missing"
	case found.lostEffect() && slices.ContainsFunc(shown, prunedLater):
		return "its effect was missing at the end"
	case found.count != "":
		return found.count
	}
	switch id {
	case model.KeysIndependent:
		return "the answer belongs to another key, " + wording.ShortKey(*other)
	case model.AtMostOneEffect:
		return repeatedEffect(e)
	case model.NoLostEffect:
		return "the effect was not written"
	case model.SurvivesRestart:
		return lostInCrash(e)
	case model.AttemptsCountClaims:
		return wrongAttempts(found)
	case model.TypedAnswers:
		return j.wrongAnswer(rules, found)
	}
	switch {
	case e.Granted():
		return wrongGrant(rules, id, found)
	case e.Kind == model.Prune:
		return wrongPrune(id)
	case e.Kind.Fenced() && e.Answer.Outcome == model.OK:
		return wrongAcceptance(id, e)
	case e.Answer.Outcome != model.OK:
		return j.wrongAnswer(rules, found)
	}
	return wrongReport(rules, id, found)
}

// wrongGrant goes by the state of the record, because several invariants can explain the same grant.
func wrongGrant(rules *spec.Rules, id model.InvariantID, found *violation) string {
	hasSameToken := func(s spec.KeyState) bool { return s.Token != "" && s.Token == found.event.Answer.Token }
	wasDone := found.mayHaveBeen(model.Done)
	wasHeld := found.mayHaveBeen(model.Processing)
	switch {
	case id == model.StaleClaimRefused && slices.ContainsFunc(found.before, hasSameToken):
		return "its token belongs to an earlier claim"
	case found.mayHaveBeen(model.Dead):
		return "the message was already DEAD"
	case wasHeld && id == model.NoEarlySteal && found.wasReleased():
		return "the delay of the release was not over"
	case wasHeld && id == model.NoEarlySteal:
		return "the earlier lease was still running"
	case wasHeld && (id == model.ExclusiveClaim || !wasDone):
		return "another claim was live"
	case wasDone && id == model.RememberedInWindow && rules.Retention == model.ByItself:
		return fmt.Sprintf("the dedup window of %v was not over", rules.Window)
	case wasDone && id == model.ExclusiveClaim:
		return "another worker completed the message meanwhile"
	case wasDone:
		return "the message was already DONE"
	}
	return ""
}

func (f *violation) wasReleased() bool {
	return slices.ContainsFunc(f.before, func(s spec.KeyState) bool { return s.Released })
}

func wrongPrune(id model.InvariantID) string {
	switch id {
	case model.ForgottenAfterWindow:
		return "it had to remove an old DONE record"
	case model.PruneOnlyOldDone, model.RememberedInWindow:
		return "prune may remove only old DONE records"
	}
	return ""
}

// wrongAcceptance is about a call that has presented a claim, and got no error.
func wrongAcceptance(id model.InvariantID, e *spec.Event) string {
	switch {
	case id == model.StaleClaimRefusedAfterForgetting && e.Rows == 0:
		return "its record was forgotten, and no effect was written"
	case id == model.StaleClaimRefusedAfterForgetting:
		return "its claim belongs to a record that was forgotten"
	case id != model.StaleClaimRefused:
		return ""
	case e.Presented == 0:
		return "it presented no claim"
	case e.Rows == 0:
		return "its claim was stale, and no effect was written"
	}
	return "its claim was stale"
}

// wrongReport is about an answer that tells of a record: a refused claim, a lookup, or a duplicate.
func wrongReport(rules *spec.Rules, id model.InvariantID, found *violation) string {
	e := found.event
	isFreeAtOnce := rules.ReleasesAtOnce && found.wasReleased()
	hasResult := slices.ContainsFunc(found.before, func(s spec.KeyState) bool { return s.HasResult })
	switch {
	case id == model.TakeoverAfterExpiry && e.Kind == model.Deliver:
		return "no other delivery was running"
	case id == model.TakeoverAfterExpiry && (rules.NoLease || isFreeAtOnce):
		return "the earlier claim was released"
	case id == model.TakeoverAfterExpiry && e.Kind.Claims():
		return "the earlier lease was over"
	case id == model.ForgottenAfterWindow && rules.Retention == model.ByItself:
		return fmt.Sprintf("the dedup window of %v was over", rules.Window)
	case id == model.ForgottenAfterWindow:
		return "a prune should have removed the record"
	case id == model.RememberedInWindow && e.Answer.State == model.Done:
		return "the dedup window starts at the completion"
	case id == model.DoneStaysDone && e.Answer.State == model.Done && hasResult:
		return "the result differs from the stored one"
	case e.Answer.State != model.Done && found.mayHaveBeen(model.Done):
		return "the message was already DONE"
	}
	return ""
}

func repeatedEffect(e *spec.Event) string {
	switch {
	case e.Rows > 1:
		return fmt.Sprintf("the effect was written %d times", e.Rows)
	case e.Rows == 1 && e.Answer.Outcome == model.NotApplied:
		return "the effect was written anyway"
	case e.Rows == 1:
		return "the message already had its effect"
	}
	return "an earlier call wrote the effect twice"
}

func lostInCrash(e *spec.Event) string {
	if e.Crashed && e.Rows == 0 {
		return "a server crash lost the effect"
	}
	return "a server crash lost the record"
}

func wrongAttempts(found *violation) string {
	isNext := func(s spec.KeyState) bool { return found.event.Answer.Attempts == s.Attempts+1 }
	if found.event.Granted() && slices.ContainsFunc(found.before, isNext) {
		return "the message had no attempts left (MaxAttempts)"
	}
	return "the number of attempts is wrong"
}

const missingErrorOfContext = "its context had ended, and the error is missing"

// wrongAnswer returns why an answer is wrong that violates no specific invariant.
func (j *Judge) wrongAnswer(rules *spec.Rules, found *violation) string {
	e := found.event
	completed := func(s spec.KeyState) bool { return s.State == model.Done && s.Claim == e.Presented }
	current := func(s spec.KeyState) bool { return s.State == model.Processing && s.Claim == e.Presented }
	switch {
	case e.Answer.Refusal == history.Fenced && slices.ContainsFunc(found.before, completed):
		return "a claim may repeat its own completion"
	case e.Answer.Refusal == history.Fenced && slices.ContainsFunc(found.before, current):
		return "its claim was the current one"
	case e.Answer.Outcome != model.OK:
		return "no fault explains the error"
	case !slices.Contains([]model.State{model.Absent, model.Processing, model.Done, model.Dead}, e.Answer.State):
		return fmt.Sprintf("%q is not a valid state (%s, %s, %s)", e.Answer.State, model.Processing, model.Done, model.Dead)
	case e.Fault != 0 && j.sequential.faults[e.Fault-1].Name == history.ContextCancelled:
		return missingErrorOfContext
	case j.lostReplyOf(e) && fitsSecondRun(rules, found):
		if !e.Answer.Yes && e.Answer.Attempts == 0 && e.Answer.UpdatedAt == model.NoInstant {
			return "its reply was lost: a retry met its own write, or an error was answered as a duplicate"
		}
		return "its reply was lost, and only a second call could answer so"
	}
	return ""
}

// lostReplyOf reports whether the reply to a store's call was lost. A whole delivery has several calls.
func (j *Judge) lostReplyOf(e *spec.Event) bool {
	return e.Fault != 0 && e.Kind != model.Deliver && losesReply(j.sequential.faults[e.Fault-1].Name)
}

// losesReply reports whether the server may have executed a request that this fault broke.
func losesReply(fault string) bool {
	return fault == "reply-lost" || fault == "half-reply" || fault == "connection-cut"
}

// fitsSecondRun reports whether the answer would be right if the same call had run once before, unanswered.
func fitsSecondRun(rules *spec.Rules, found *violation) bool {
	second := *found.event
	second.Rows = min(second.Rows, 0) // the first run wrote the effect
	return len(found.before.Next(rules, withoutAnswer(found.event)).Next(rules, &second)) > 0
}
