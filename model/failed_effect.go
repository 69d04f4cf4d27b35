package model

import "context"

// Err returns an error if the plan lets this effect fail, as a handler's own code can. Call it where your consumer, inbox or
// [EffectCommitter] runs the handler, before it writes the effect, and treat the error as the handler's. ctx must derive from the
// context of the kit's call. Outside a test, Err returns nil.
//
// If the code never calls Err, its pass lists a failing effect as not checked.
func (e Effect) Err(ctx context.Context) error {
	fail, planned := ctx.Value(Effect{ID: e.ID}).(func() error)
	if !planned {
		return nil
	}
	return fail()
}

// giveBackAfterFailure lets a completion whose effect has failed release its own claim. The store may hold the message back for
// the length of one more lease.
func (m *moves) giveBackAfterFailure(s KeyState) {
	if !m.e.EffectFailed || m.e.Answer.Outcome == OK {
		return
	}
	if s.State != Processing || s.Claim != m.e.Presented {
		return // the caller does not own the record
	}
	s.lease = s.lease.hull(m.when).hull(m.when.add(m.e.presentedLease))
	s.updated = span{}
	s.Released = true
	s.tokenKnown = false
	m.stay(true, s)
	if m.NoAttempts {
		m.stay(true, s.forgotten())
	}
}
