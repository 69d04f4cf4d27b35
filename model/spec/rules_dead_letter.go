package spec

import "github.com/effectonce/effectonce/model"

// replay handles Replay: a DEAD message becomes claimable at once, and any other record stays, whatever the answer.
func (m *moves) replay(s KeyState) {
	answered := m.e.Answer.Outcome == model.OK
	if s.State == model.Dead {
		m.move(answered, s.replayed(m))
		return
	}
	m.move(true, s)
	if s.State != model.Absent && answered && m.excuses(model.TypedAnswers) { // it may write back what it had read before the last claim
		m.move(true, s.replayed(m))
		s.Attempts = max(1, s.Attempts-1)
		m.move(true, s.replayed(m))
	}
}

// replayed returns the record after a Replay. Earlier claims are stale now, so the store may have changed the token. Any end of
// the lease in the past means "at once".
func (s KeyState) replayed(m *moves) KeyState {
	s.State, s.lease, s.updated = model.Processing, span{model.FirstInstant, m.when.to}, span{}
	s.Claim, s.Handle, s.Nonce, s.Released, s.tokenKnown = 0, 0, "", false, false
	return s
}

// attemptsSpent reports whether the claim has reached Contract.MaxAttempts.
func (m *moves) attemptsSpent(s KeyState) bool {
	return s.State == model.Processing && m.MaxAttempts > 0 && s.Attempts >= m.MaxAttempts
}

// dead returns the record after its attempts were spent.
func (s KeyState) dead() KeyState {
	s.State, s.updated = model.Dead, s.claimed
	return s
}
