package model

import "strconv"

// Reference opens the reference model to the tests in package model_test.
type Reference struct{ reference }

// Call makes the transition for an operation that presents this token. It returns the answer, and the number of new effects.
func (r *Reference) Call(o *Operation, token int) (accepted bool, effects int) {
	before := r.effects
	switch o.Kind {
	case Begin:
		accepted = r.claim(o.Now, o.Lease)
	case CommitEffect:
		accepted = r.complete(token, o.Now)
	case Release:
		accepted = r.release(token, o.VisibleAt)
	case Prune:
		r.forget(o.Before)
		return true, 0
	}
	return accepted, r.effects - before
}

// Lookup returns the fields that mean something in the record's state.
func (r *Reference) Lookup() Answer {
	switch r.state {
	case Processing:
		return Answer{State: Processing, Token: strconv.Itoa(r.token), Attempts: r.attempts, LeaseUntil: r.leaseUntil}
	case Done:
		return Answer{State: Done, UpdatedAt: r.doneAt}
	}
	return Answer{}
}

func (r *Reference) Effects() int { return r.effects }
