package stores

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// invariantsToTry lists the invariants in the order in which they are tried as the reason of a violation, the narrower
// ones first. An invariant is the reason if the history has an explanation once the store may violate this invariant,
// and only this one. Two are special:
//   - KeysIndependent is tried by treating two keys as one.
//   - SurvivesRestart is tried only on the first answer after a server crash.
func invariantsToTry() []model.InvariantID {
	return []model.InvariantID{
		model.SurvivesRestart,
		model.StaleClaimRefusedAfterForgetting,
		model.StaleClaimRefused,
		model.AttemptsCountClaims,
		model.TakeoverAfterExpiry,
		model.NoEarlySteal,
		model.AtMostOneEffect,
		model.KeysIndependent,
		model.NoLostEffect,
		model.ForgottenAfterWindow,
		model.RememberedInWindow,
		model.PruneOnlyOldDone,
		model.ExclusiveClaim,
		model.DoneStaysDone,
		model.TypedAnswers,
	}
}

// IsWider reports whether invariant a is wider than b. The wider one is tried later as the reason of a violation.
func IsWider(a, b model.InvariantID) bool {
	return slices.Index(invariantsToTry(), a) > slices.Index(invariantsToTry(), b)
}

// candidates returns the invariants to try for this violation, in order. Two claims granted at once are a likelier
// cause than a short lease or an overlapping prune that removed the first claim, so ExclusiveClaim then comes before
// their invariants.
func (j *Judge) candidates(rules *spec.Rules, found *violation) []model.InvariantID {
	order := invariantsToTry()
	if !j.maybeLostInCrash(found) {
		order = order[1:] // without SurvivesRestart
	}
	if found.duplicateOfUnfinished() { // the other delivery is a likelier cause than another key
		order = movedBefore(order, model.KeysIndependent, model.ForgottenAfterWindow)
	}
	if j.mayBeOwnOldRecord(found.event) {
		order = movedBefore(order, model.KeysIndependent, model.RememberedInWindow)
	}
	if j.reportsBareDone(found.event) {
		order = slices.DeleteFunc(order, func(id model.InvariantID) bool { return id == model.KeysIndependent })
	}
	order = j.orderForWrongFields(order, found)
	if j.tookErrorForAnswer(rules, found) {
		order = recordLast(order)
	}
	if j.followsUncountedPrune(rules, found) {
		order = movedBefore(order, model.PruneOnlyOldDone, model.NoEarlySteal)
	}
	if j.hasOverlappingClaim(found.event) {
		order = movedBefore(order, model.ExclusiveClaim, model.NoEarlySteal)
	}
	if rules.NoLease && !found.wasReleased() { // no lease and no delay could have been cut short
		order = slices.DeleteFunc(order, func(id model.InvariantID) bool { return id == model.NoEarlySteal })
	}
	return order
}

func movedBefore(order []model.InvariantID, moved, next model.InvariantID) []model.InvariantID {
	order = slices.DeleteFunc(order, func(id model.InvariantID) bool { return id == moved })
	return slices.Insert(order, slices.Index(order, next), moved)
}

// mayBeOwnOldRecord reports whether a claim was refused without a time, for a message that the store has granted before. A record
// that has outlived the window is then a likelier cause than another key.
func (j *Judge) mayBeOwnOldRecord(e *spec.Event) bool {
	isRefusedClaim := e.Kind.Claims() && e.Known() && !e.Granted()
	if !isRefusedClaim || e.Answer.UpdatedAt != model.NoInstant {
		return false
	}
	return slices.ContainsFunc(j.events[:e.ID-1], func(o spec.Event) bool { return o.Key == e.Key && o.Granted() })
}

// followsUncountedPrune reports whether a live claim was granted again right after a Prune whose count cannot show that it removed
// too much. That Prune is a likelier cause than a short lease.
func (j *Judge) followsUncountedPrune(rules *spec.Rules, found *violation) bool {
	e := found.event
	uncounted := rules.NoCount || (rules.PurgesFailed && rules.Clock == model.ServerClock)
	if !uncounted || !found.mayHaveBeen(model.Processing) {
		return false
	}
	for _, o := range slices.Backward(j.events[:e.ID-1]) {
		if o.Kind == model.Prune || o.Key == e.Key {
			return e.Granted() && o.Kind == model.Prune
		}
	}
	return false
}

// reportsBareDone reports whether an answer says DONE without the time that the store's records have. It would fit any DONE
// record, so it is no evidence of another key.
func (j *Judge) reportsBareDone(e *spec.Event) bool {
	return e.Answer.State == model.Done && e.Answer.UpdatedAt == model.NoInstant &&
		slices.ContainsFunc(j.events, func(o spec.Event) bool { return o.Answer.UpdatedAt != model.NoInstant })
}

// tookErrorForAnswer reports whether the store seems to have taken an error for "already done": a fault broke the call, and no
// other answer shows such a record.
func (j *Judge) tookErrorForAnswer(rules *spec.Rules, found *violation) bool {
	e := found.event
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if at < 0 || e.Fault == 0 {
		return false
	}
	return e.Known() && !e.Granted() && j.fitsWithout(rules, j.groups[at], e)
}

// orderForWrongFields changes the order for an answer whose decision was right and whose fields are wrong:
//   - A token that no claim ever had is no sign of a stale claim. Neither is a call without a claim on no record.
//   - A wrong instant in a refusal does not show that the record has it, too. Neither does a missing end of a lease. The
//     record is the cause only if later answers agree with the told instant.
func (j *Judge) orderForWrongFields(order []model.InvariantID, found *violation) []model.InvariantID {
	e := found.event
	isWrong := func(name string) bool {
		return slices.ContainsFunc(found.wrong, func(f spec.WrongField) bool { return f.Name == name })
	}
	noClaim := e.Kind.Fenced() && e.Presented == 0 && found.before.AllAbsent()
	unknownToken := isWrong("token") && !j.wasToken(e)
	if unknownToken || noClaim {
		order = slices.DeleteFunc(order, func(id model.InvariantID) bool {
			return id == model.StaleClaimRefused || id == model.StaleClaimRefusedAfterForgetting
		})
	}
	if !isWrong("lease-until") && !isWrong("updated-at") {
		return order
	}
	if e.Granted() && e.Answer.LeaseUntil != model.NoInstant {
		return order
	}
	return recordLast(order)
}

// recordLast moves the invariants that blame the record to the end. It is for an answer that may misreport a correct record.
func recordLast(order []model.InvariantID) []model.InvariantID {
	last := []model.InvariantID{
		model.TakeoverAfterExpiry, model.NoEarlySteal, model.ForgottenAfterWindow, model.RememberedInWindow, model.PruneOnlyOldDone,
	}
	order = slices.DeleteFunc(order, func(id model.InvariantID) bool { return slices.Contains(last, id) })
	return append(order, last...)
}

// wasToken reports whether the token in an answer belongs to an earlier claim of the same message.
func (j *Judge) wasToken(e *spec.Event) bool {
	return slices.ContainsFunc(j.events[:e.ID-1], func(o spec.Event) bool {
		return o.Key == e.Key && o.Granted() && o.Answer.Token == e.Answer.Token
	})
}

// calledBefore reports whether another call of the message can have come first.
func (j *Judge) calledBefore(e *spec.Event) bool {
	return slices.ContainsFunc(j.events, func(o spec.Event) bool { return o.ID != e.ID && o.Key == e.Key && o.Call < e.Return })
}

func (f *violation) reportsDuplicate() bool {
	a := &f.event.Answer
	return f.event.Kind == model.Deliver && a.Outcome == model.OK && a.DeliveryResult == model.ResultDuplicate
}

// duplicateOfUnfinished reports whether a delivery was dropped as a duplicate although the other delivery of the
// message was still running, or may never have finished.
func (f *violation) duplicateOfUnfinished() bool {
	return f.reportsDuplicate() && (f.event.Contended || f.mayHaveBeen(model.Processing))
}

// maybeLostInCrash reports whether a server crash may have lost the message's record or effect. Either the operation is
// the first one on its message after a crash, or its effect is missing after one. Four things rule a crash out:
//   - A delivery was dropped as a duplicate, and no other call can have written the effect.
//   - The store answered without its server, so the answer does not tell what the server lost.
//   - An earlier answer after the crash matched the record from before it, so the crash lost nothing.
//   - The operation was answered "in flight", and the message's effect is in the ledger. A lost record would give another
//     answer.
func (j *Judge) maybeLostInCrash(found *violation) bool {
	if found.event.Answer.Refusal == history.Failed && found.event.Fault == 0 {
		return false // an error says nothing about the record
	}
	if found.event.Unreachable != 0 {
		return false
	}
	if found.event.Crashed && found.event.Rows == 0 {
		return !found.reportsDuplicate() || j.calledBefore(found.event)
	}
	inFlight := found.event.Kind == model.Deliver && found.event.Answer.DeliveryResult == model.ResultInFlight
	crashedAt := int64(0) // zero once an answer has shown that the record survived
	for i := range j.events {
		e := &j.events[i]
		switch {
		case e.Kind == model.ServerCrash && e.Call < found.event.Return:
			crashedAt = e.Return
		case e.Key != found.key:
			continue
		case inFlight && e.Rows > 0:
			return false
		case isAnsweredByServer(e) && crashedAt < e.Return && e.Return < found.event.Call:
			crashedAt = 0
		}
	}
	return crashedAt > 0
}

func isAnsweredByServer(e *spec.Event) bool {
	return e.Kind != model.External && e.Known() && e.Unreachable == 0
}

// hasOverlappingClaim reports whether the store granted another claim of the same message while it granted this one.
func (j *Judge) hasOverlappingClaim(e *spec.Event) bool {
	return e.Granted() && slices.ContainsFunc(j.events, func(o spec.Event) bool {
		isRival := o.ID != e.ID && o.Key == e.Key
		usesClaim := o.Granted() || (completes(o.Kind) && o.Answer.Outcome == model.OK)
		return isRival && usesClaim && overlap(&o, e)
	})
}
