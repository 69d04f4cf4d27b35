package model

import "time"

// reference is the reference model: one message in a store with the zero [Contract], without faults. Each method is atomic.
// A real store is judged by [Rules], which add faults, other contracts, and the open choices that README.md lists.
type reference struct {
	state      State   // Absent, Processing or Done
	token      int     // the fencing token of the latest claim
	attempts   int     // the claims so far
	leaseUntil Instant // from then on, another worker can take the claim over
	doneAt     Instant // the start of the dedup window
	effects    int     // exactly once: 1 if the message is Done, otherwise 0
}

// claim is [Store.Begin]. The worker that gets the claim keeps the new token.
func (r *reference) claim(now Instant, lease time.Duration) (granted bool) {
	isNew := r.state == Absent
	isTakeover := r.state == Processing && now >= r.leaseUntil
	if !isNew && !isTakeover {
		return false // a duplicate: the message is in progress, or done
	}
	r.state = Processing
	r.token++ // each earlier claim is now stale
	r.attempts++
	r.leaseUntil = now.Add(lease)
	return true
}

// complete is [EffectCommitter.CommitEffect]. The effect and Done are one step, so no crash can separate them.
func (r *reference) complete(token int, now Instant) (accepted bool) {
	if r.state == Absent || token != r.token {
		return false // the claim is stale
	}
	if r.state == Done {
		return true // the owner's retry has no second effect
	}
	r.state = Done
	r.doneAt = now
	r.effects++
	return true
}

// release is [Releaser.Release]. After a failure, the owner moves the end of its lease to the time of the next attempt.
func (r *reference) release(token int, visibleAt Instant) (accepted bool) {
	if r.state != Processing || token != r.token {
		return false // a late worker must not undo Done, or end its successor's claim
	}
	r.leaseUntil = visibleAt
	return true
}

// forget is [Store.Prune]. It ends the dedup window, so a later redelivery is a new message with an effect of its own.
func (r *reference) forget(before Instant) {
	if r.state == Done && r.doneAt < before {
		*r = reference{token: r.token} // a token is never used again
	}
}
