package model

import (
	"fmt"
	"slices"
)

// Key identifies a record. Two keys are equal if both parts are equal byte for byte.
type Key struct{ Consumer, ID string }

// String quotes both parts, so that different keys never print alike.
func (k Key) String() string { return fmt.Sprintf("%+q/%+q", k.Consumer, k.ID) }

// Kind says which method an operation called.
type Kind string

// The kinds, in the words of plans and histories.
const (
	Begin          Kind = "begin"
	BeginAs        Kind = "begin-as"
	Complete       Kind = "complete"
	CompleteClaim  Kind = "complete-claim"
	CommitEffect   Kind = "commit-effect"
	CompleteResult Kind = "complete-result"
	Release        Kind = "release"
	Extend         Kind = "extend"
	Bury           Kind = "bury"
	Replay         Kind = "replay"
	ApplyOnce      Kind = "apply-once"
	Deliver        Kind = "deliver"
	External       Kind = "external"
	Prune          Kind = "prune"
	Lookup         Kind = "lookup"

	// ServerCrash is not a call: between Call and Return the server's processes were dead, and every request on its
	// way to them was lost. Its worker and handle are 0.
	ServerCrash Kind = "server-crash"
)

// Known reports whether k is one of the kinds above.
func (k Kind) Known() bool { return k.Keyed() || k == Prune || k == ServerCrash }

// Claims reports whether a call of this kind can be answered with a claim.
func (k Kind) Claims() bool { return k == Begin || k == BeginAs }

// Completes reports whether a call of this kind only makes the message DONE.
func (k Kind) Completes() bool { return k == Complete || k == CompleteClaim || k == CompleteResult }

// MakesDone is [Kind.Completes], with or without an effect.
func (k Kind) MakesDone() bool { return k.Completes() || k == CommitEffect }

// Fenced reports whether a call of this kind presents a claim to the store.
func (k Kind) Fenced() bool { return slices.Contains(fencedKinds(), k) }

// Keyed reports whether a call of this kind has a key.
func (k Kind) Keyed() bool {
	return k.Claims() || k.Fenced() || slices.Contains([]Kind{Complete, Replay, ApplyOnce, Deliver, External, Lookup}, k)
}

// NoReply stands for the reply to a request whose connection ended before the server had answered.
const NoReply = "no reply"
