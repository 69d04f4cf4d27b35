package model

import "time"

// Reference is the reference model: one message in a store with the zero [Contract], without faults. Each method is atomic.
// A real store is judged by the rules of package spec, which add faults, other contracts, and the open choices that README.md lists.
type Reference struct {
	State      State   // Absent, Processing or Done
	Token      int     // the fencing token of the latest claim
	Attempts   int     // the claims so far
	LeaseUntil Instant // from then on, another worker can take the claim over
	DoneAt     Instant // the start of the dedup window
	Effects    int     // exactly once: 1 if the message is Done, otherwise 0
}

// Claim is [Store.Begin]. The worker that gets the claim keeps the new token.
func (r *Reference) Claim(now Instant, lease time.Duration) (granted bool) {
	isNew := r.State == Absent
	isTakeover := r.State == Processing && now >= r.LeaseUntil
	if !isNew && !isTakeover {
		return false // a duplicate: the message is in progress, or done
	}
	r.State = Processing
	r.Token++ // each earlier claim is now stale
	r.Attempts++
	r.LeaseUntil = now.Add(lease)
	return true
}

// Complete is [EffectCommitter.CommitEffect]. The effect and Done are one step, so no crash can separate them.
func (r *Reference) Complete(token int, now Instant) (accepted bool) {
	if r.State == Absent || token != r.Token {
		return false // the claim is stale
	}
	if r.State == Done {
		return true // the owner's retry has no second effect
	}
	r.State = Done
	r.DoneAt = now
	r.Effects++
	return true
}

// Release is [Releaser.Release]. After a failure, the owner moves the end of its lease to the time of the next attempt.
func (r *Reference) Release(token int, visibleAt Instant) (accepted bool) {
	if r.State != Processing || token != r.Token {
		return false // a late worker must not undo Done, or end its successor's claim
	}
	r.LeaseUntil = visibleAt
	return true
}

// Forget is [Store.Prune]. It ends the dedup window, so a later redelivery is a new message with an effect of its own.
func (r *Reference) Forget(before Instant) {
	if r.State == Done && r.DoneAt < before {
		*r = Reference{Token: r.Token} // a token is never used again
	}
}
