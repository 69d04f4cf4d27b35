package model

import "slices"

// InvariantID names one invariant. [Invariants] has them all. Teams most often promise these in the gate:
//   - NoLostEffect: each DONE message has had its effect. A store's test checks it only if Begin tells a held message from a DONE
//     one, or if the store commits the effect.
//   - AtMostOneEffect: no effect repeats within the dedup window. A store's test checks it only if the store commits the effect.
//   - ExclusiveClaim: two workers never hold a message at once.
//   - DoneStaysDone: a DONE message is never claimed again.
//   - StaleClaimRefused: a claim that was taken over cannot change the record.
//
// The test of a wrapper, a middleware or a handler checks the first two.
type InvariantID string

// The invariants. The checker tries them in this order to find the reason of a violation, so the narrower ones come
// first.
const (
	ExclusiveClaim                   InvariantID = "ExclusiveClaim"
	NoEarlySteal                     InvariantID = "NoEarlySteal"
	TakeoverAfterExpiry              InvariantID = "TakeoverAfterExpiry"
	AttemptsCountClaims              InvariantID = "AttemptsCountClaims"
	DoneStaysDone                    InvariantID = "DoneStaysDone"
	StaleClaimRefused                InvariantID = "StaleClaimRefused"
	StaleClaimRefusedAfterForgetting InvariantID = "StaleClaimRefusedAfterForgetting"
	PruneOnlyOldDone                 InvariantID = "PruneOnlyOldDone"
	RememberedInWindow               InvariantID = "RememberedInWindow"
	ForgottenAfterWindow             InvariantID = "ForgottenAfterWindow"
	KeysIndependent                  InvariantID = "KeysIndependent"
	SurvivesRestart                  InvariantID = "SurvivesRestart"
	TypedAnswers                     InvariantID = "TypedAnswers"
	EveryCallReturns                 InvariantID = "EveryCallReturns"
	AtMostOneEffect                  InvariantID = "AtMostOneEffect"
	NoLostEffect                     InvariantID = "NoLostEffect"
	BalanceKept                      InvariantID = "BalanceKept"
	EveryMessageEnds                 InvariantID = "EveryMessageEnds"
	KeyOrderKept                     InvariantID = "KeyOrderKept"
	NoPhantomEvent                   InvariantID = "NoPhantomEvent"
	EventIDKept                      InvariantID = "EventIDKept"
)

// Invariant is one guarantee that a store gives.
type Invariant struct {
	ID        InvariantID
	Statement string // one sentence, printed with each violation
	// Kinds are the operations that the invariant is checked on. A store that offers none of them is not checked.
	Kinds []Kind
}

// Invariants returns the table of all invariants.
func Invariants() []Invariant { return slices.Clone(invariants) }

// The operations that invariants are checked on: claims, calls that present a claim, effects, any processing,
// Prune.
func claimKinds() []Kind { return []Kind{Begin} }
func fencedKinds() []Kind {
	return []Kind{CompleteClaim, CommitEffect, CompleteResult, Release, Extend, Bury}
}
func effectKinds() []Kind  { return []Kind{CommitEffect, ApplyOnce, Deliver} }
func messageKinds() []Kind { return []Kind{Begin, ApplyOnce, Deliver} }
func pruneKinds() []Kind   { return []Kind{Prune} }

var invariants = []Invariant{
	{ExclusiveClaim, "at most one claim of a message is live at any instant", claimKinds()},
	{NoEarlySteal, "a claim is not taken over before its lease ends", claimKinds()},
	{TakeoverAfterExpiry, "a claim can be taken over from the instant its lease ends", []Kind{Begin, Deliver}},
	{AttemptsCountClaims, "attempts is 1 at the first claim and one more at each takeover", claimKinds()},
	{DoneStaysDone, "a DONE or DEAD message is not claimed again, and its result does not change", claimKinds()},
	{StaleClaimRefused, "a claim that was taken over can no longer change the record", fencedKinds()},
	{StaleClaimRefusedAfterForgetting, "a claim on a forgotten record cannot change the message's new record", fencedKinds()},
	{PruneOnlyOldDone, "prune removes only DONE records that are older than the cut-off", pruneKinds()},
	{RememberedInWindow, "a DONE record is kept for the whole dedup window, counted from completion", messageKinds()},
	{ForgottenAfterWindow, "prune removes every DONE record that is older than the cut-off", pruneKinds()},
	{KeysIndependent, "two different keys never influence each other", messageKinds()},
	{SurvivesRestart, "acknowledged changes survive a crash of the server", messageKinds()},
	{TypedAnswers, "a healthy store answers correctly: no unexplained error, no false DONE, no false claim", messageKinds()},
	{EveryCallReturns, "every call returns in time", messageKinds()},
	{AtMostOneEffect, "a message's effect is applied at most once within its dedup window", effectKinds()},
	{NoLostEffect, "every DONE message has had its effect", effectKinds()},
	{BalanceKept, "an account's balance is the sum of its messages, each counted once", effectKinds()},
	{EveryMessageEnds, "a handler acknowledges each message in the end, once nothing is broken any more", nil}, // of handlers, loops, and claims that never end
	{KeyOrderKept, "the effects of messages with the same key happen in the order of the messages", nil},       // of loops and relays only
	{NoPhantomEvent, "an event is published only if its transaction has committed", nil},                       // of relays only
	{EventIDKept, "each publish of an event carries the same id", nil},                                         // of relays only
}

// Index returns the place of the invariant in [Invariants], or -1 for an unknown id.
func (id InvariantID) Index() int {
	return slices.IndexFunc(invariants, func(inv Invariant) bool { return inv.ID == id })
}

// Statement returns the invariant as a sentence, or an empty string for an unknown id.
func (id InvariantID) Statement() string {
	if !id.known() {
		return ""
	}
	return invariants[id.Index()].Statement
}

func (id InvariantID) known() bool { return id.Index() >= 0 }
