package spec

import (
	"math/bits"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Situations is a set of situations that a run reached, such as a takeover. A run that never reached a situation has not
// tested it.
type Situations uint32

// The situations.
const (
	LiveClaimRefused         Situations = 1 << iota // Begin was refused because another claim was live
	TakenOver                                       // a claim was taken over after its lease
	TakenOverAtTheEnd                               // the takeover came at exactly the end of the lease
	RefusedBeforeTheEnd                             // Begin was refused within one unit of precision before the end of the lease
	RedeliveryFoundDone                             // a redelivery found the message DONE
	StalePresented                                  // a stale owner presented its claim
	ForgottenClaimPresented                         // an owner presented a claim on a record that was forgotten since
	LateCompletion                                  // an owner completed after its lease, before a takeover
	CompletionRepeated                              // an owner repeated its completion
	PruneRemoved                                    // prune removed a DONE record
	PruneKeptYoung                                  // prune kept a DONE record that was too young
	PruneKeptClaim                                  // prune kept a claim
	ClaimedAgain                                    // a forgotten message was claimed again
	ReplyLost                                       // a reply was lost after the store did the work
	NonceRepeated                                   // an owner repeated its nonce because a reply was lost
	EffectCommitted                                 // an effect was committed with DONE
	ReleasedTaken                                   // a released claim was claimed again
	ReleasedHeld                                    // a released claim was refused before it was visible
	Extended                                        // an owner extended its lease
	RedeliveryFoundDead                             // a redelivery found a dead letter
	Replayed                                        // a dead letter was replayed
	ResultReturned                                  // a redelivery got the kept result
	Resumed                                         // a redelivery finished what an earlier delivery had left unfinished
	CompletedByOther                                // another handle than the owner's completed by key
	CompletedByOtherAccepted                        // that completion was accepted, because a call by key names no claim
	situationsEnd
)

var situationNames = [...]string{
	"live claim refused", "expired claim taken over", "claim taken over at exactly the lease's end",
	"claim refused just before the lease's end", "redelivery met DONE", "stale claim presented",
	"claim on a forgotten record presented", "owner completed after its lease", "completion repeated", "prune removed",
	"prune kept a young record", "prune kept a claim", "forgotten message claimed again",
	"reply lost after the store did the work", "nonce repeated after a lost reply", "effect committed with DONE", "released message claimed again",
	"released message refused until visible", "lease extended", "redelivery met DEAD", "dead letter replayed",
	"kept result returned to a redelivery", "unfinished delivery finished by a redelivery",
	"another worker completed by key", "another worker completed by key and was accepted",
}

// Names returns the situations of the set in words.
func (m Situations) Names() []string {
	names := make([]string, 0, bits.OnesCount32(uint32(m)))
	for each := Situations(1); each < situationsEnd; each <<= 1 {
		if m&each != 0 {
			names = append(names, situationNames[bits.TrailingZeros32(uint32(each))])
		}
	}
	return names
}

// Reached returns the situations that an operation reaches on a record in state s.
func (r *Rules) Reached(s KeyState, e *Event) Situations {
	var m Situations
	if e.Unseen && (e.Granted() || e.Answer.Outcome == model.OK && !history.ShapeOf(e.Kind).Record) || e.Applied {
		m |= ReplyLost
	}
	switch e.Kind {
	case model.Begin, model.BeginAs:
		m |= r.beginSituations(s, e)
	case model.CompleteClaim, model.CommitEffect, model.CompleteResult, model.Release, model.Extend, model.Bury:
		m |= r.ownerCallSituations(s, e)
	case model.Replay:
		if s.State == model.Dead && e.Answer.Outcome == model.OK {
			m |= Replayed
		}
	case model.Complete:
		if s.State == model.Processing && s.Handle != 0 && s.Handle != e.Handle && e.Return != 0 && e.Fault == 0 { // any error is a refusal
			m |= CompletedByOther
			if e.Answer.Outcome == model.OK {
				m |= CompletedByOtherAccepted
			}
		}
		if s.State == model.Processing && s.Handle == e.Handle && r.passed(r.now(e), s.lease) == yes {
			m |= LateCompletion
		}
	case model.Prune:
		switch {
		case s.State == model.Processing:
			m |= PruneKeptClaim
		case s.State == model.Done && r.old(s, e) == yes:
			m |= PruneRemoved
		case s.State == model.Done && r.old(s, e) == no:
			m |= PruneKeptYoung
		}
	case model.ApplyOnce, model.Deliver:
		m |= deliverySituations(s, e)
	}
	if e.Rows == 1 && e.Kind != model.External {
		m |= EffectCommitted
	}
	return m
}

func (r *Rules) beginSituations(s KeyState, e *Event) Situations {
	now := r.now(e)
	switch {
	case e.Answer.State == model.Mismatch:
		return 0
	case s.State == model.Done && e.Answer.Outcome == model.OK && s.HasResult:
		return RedeliveryFoundDone | ResultReturned
	case s.State == model.Done && e.Answer.Outcome == model.OK:
		return RedeliveryFoundDone
	case s.State == model.Dead && e.Answer.Outcome == model.OK:
		return RedeliveryFoundDead
	case s.Released && e.Granted():
		return ReleasedTaken
	case s.Released && e.Answer.Outcome == model.OK:
		return ReleasedHeld
	case s.wasForgotten && e.Granted():
		return ClaimedAgain
	case s.State != model.Processing || e.Answer.Outcome != model.OK:
		return 0
	case e.Answer.Yes && e.Nonce != "" && e.Nonce == s.Nonce && r.passed(now, s.lease) == no:
		return NonceRepeated
	case e.Answer.Yes && now.from == s.lease.from:
		return TakenOver | TakenOverAtTheEnd
	case e.Answer.Yes:
		return TakenOver
	case now.from < s.lease.from && s.lease.from.Sub(now.from) <= r.Precision:
		return LiveClaimRefused | RefusedBeforeTheEnd
	}
	return LiveClaimRefused
}

func deliverySituations(s KeyState, e *Event) Situations {
	again := e.Kind == model.ApplyOnce && !e.Answer.Yes
	if e.Kind == model.Deliver { // an idempotent effect may be reported as applied again
		again = e.Answer.DeliveryResult == model.ResultDuplicate || e.Answer.DeliveryResult == model.ResultApplied && e.Rows == 0
	}
	switch {
	case e.Answer.Outcome != model.OK:
		return 0
	case s.State == model.Done && again:
		return RedeliveryFoundDone
	case s.State == model.Processing && s.byConsumer && e.Answer.DeliveryResult != model.ResultInFlight:
		return Resumed
	case s.State == model.Absent && s.wasForgotten && !again:
		return ClaimedAgain
	}
	return 0
}

func (r *Rules) ownerCallSituations(s KeyState, e *Event) Situations {
	mine := s.Claim != 0 && s.Claim == e.Presented
	switch {
	case e.Presented == 0:
		return 0
	case mine && s.State == model.Done && (e.Answer.Outcome == model.OK || r.RefusesRepeat):
		return CompletionRepeated
	case mine && s.State == model.Processing && r.passed(r.now(e), s.lease) == yes:
		return LateCompletion
	case mine && e.Kind == model.Extend && e.Answer.Outcome == model.OK:
		return Extended
	case mine:
		return 0
	case s.State == model.Absent || e.Presented < s.Born:
		return ForgottenClaimPresented
	}
	return StalePresented
}
