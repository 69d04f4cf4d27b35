package spec

import (
	"fmt"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// KeyState is one state that the contract allows a record to be in between two operations. Equal states have the
// same future, so it must stay comparable.
type KeyState struct {
	State    model.State
	Attempts int
	// lease is when the claim can be taken over. claimed is when it was made. updated is when the record was
	// created, released, buried or completed. A zero span means that the store may choose.
	lease, claimed, updated span
	created                 span          // the first claim; only set with WindowFromClaim
	seen                    model.Instant // the last duplicate of a DONE record with a TTL
	// Claim is the operation that claimed the record. In DONE and DEAD it is the claim that ended it. Zero means
	// that no caller can present the claim.
	Claim int
	// rival is the first of several claims that were live at the same time. Only an excused ExclusiveClaim allows that. Each
	// claim from this one on can complete the message then.
	rival int
	// lock is the claim that a completion by key has passed over. If it is a lock beside the record, it outlives that record.
	lock int
	// Handle is the handle whose Begin got the claim. It is zero if the answer was lost.
	Handle int
	Nonce  string
	// Token is the last token returned for this key, even if the record was removed since. It is the current token
	// if tokenKnown is set.
	Token      string
	tokenKnown bool
	// awaitsRelease says that the owner's release has met a fault, and may not have reached the server yet.
	awaitsRelease bool
	// Released is set once the owner released the claim. The store may accept or refuse the owner's further calls.
	Released      bool
	wasForgotten  bool // there was a record, and it was removed
	claimVanished bool // it was removed while a worker held its claim
	// Born is the operation that created the record. A claim from before belongs to an earlier record.
	Born      int
	bornEnd   int64 // when that operation ended; a claim that was called earlier may belong to an earlier record
	Result    string
	HasResult bool
	Payload   int  // whose fingerprint the record has
	committed bool // DONE came with the effect; only set if a risk is accepted or a release names no owner

	// lostAt is the moment of a server crash that may have changed the record, or zero. Until the next claim is
	// granted, State is lost.
	lostAt int64

	byConsumer bool // the record is inside a whole consumer, where the kit cannot see it
	effects    int  // effects found so far for a message of a whole consumer; 2 means two or more
	hadEffect  bool // the effect happened before the record was removed; a business key may still know it
}

// Describe returns the state in words, with instants as offsets from the history's epoch.
func (s KeyState) Describe(h *history.History) string {
	switch s.State {
	case model.Absent:
		return "absent"
	case lost:
		return "unknown after a crash of the server"
	case model.Processing:
		if s.byConsumer {
			return s.describeConsumed("")
		}
		if s.Claim == 0 {
			return fmt.Sprintf("PROCESSING, replayed, attempts %d, claimable at once", s.Attempts)
		}
		text := fmt.Sprintf("PROCESSING, claimed by #%d, attempts %d, lease until %s", s.Claim, s.Attempts, s.lease.describe(h))
		if s.Released {
			text += ", released"
		}
		return text
	case model.Done:
		return s.describeDone(s.updated.describe(h))
	default:
		return string(s.State)
	}
}

func (s KeyState) describeDone(at string) string {
	text := "DONE at " + at
	if s.Claim > 0 {
		text += fmt.Sprintf(" by the claim of #%d", s.Claim)
	}
	if s.byConsumer {
		return s.describeConsumed(text)
	}
	return text
}

// LeaseUntil returns when the claim can be taken over, in the words of Describe. It is empty without a claim.
func (s KeyState) LeaseUntil(h *history.History) string {
	if s.State != model.Processing || s.Claim == 0 || s.byConsumer {
		return ""
	}
	return s.lease.describe(h)
}

// DoneAt returns when the message was completed, in the words of Describe. It is empty unless the message is DONE.
func (s KeyState) DoneAt(h *history.History) string {
	if s.State != model.Done {
		return ""
	}
	return s.updated.describe(h)
}

// describe returns the span in words, as offsets from the history's epoch.
func (s span) describe(h *history.History) string {
	switch {
	case s == anytime:
		return "any time"
	case s.from == model.FirstInstant:
		return fmt.Sprintf("%v or earlier", h.Offset(s.to))
	case s.to == model.LastInstant:
		return fmt.Sprintf("%v or later", h.Offset(s.from))
	case s.from == s.to:
		return h.Offset(s.from).String()
	}
	return fmt.Sprintf("%v…%v", h.Offset(s.from), h.Offset(s.to))
}

func (s KeyState) describeConsumed(text string) string {
	if s.State == model.Processing {
		text = "delivered, perhaps unfinished"
	}
	return fmt.Sprintf("%s (effects: %d)", text, s.effects)
}

// born returns the record as created by this operation.
func (s KeyState) born(e *Event) KeyState {
	s.Born, s.bornEnd = e.ID, e.end()
	return s
}

// forgotten returns the state after the record was removed. It keeps the last token, because tokens must never be
// used again.
func (s KeyState) forgotten() KeyState {
	held := s.State == model.Processing && !s.Released && !s.byConsumer
	return KeyState{Token: s.Token, lock: s.lock, wasForgotten: true, claimVanished: held, hadEffect: s.hadEffect || s.effects > 0}
}
