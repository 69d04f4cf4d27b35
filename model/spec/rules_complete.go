package spec

import "github.com/effectonce/effectonce/model"

// complete handles Complete. It must succeed for the owner: during its lease, through the handle that got the
// claim. For any other caller it may succeed or fail, because the call names no claim.
func (m *moves) complete(s KeyState) {
	answered := m.e.Answer.Outcome == model.OK
	switch s.State {
	case model.Absent:
		m.stay(m.failed(), s)
		if m.AcceptsMissing && !s.claimVanished || m.excuses(model.TypedAnswers) { // a late owner would take nil for DONE
			m.stay(answered, s)
		}
		if m.AcceptsMissing {
			m.commit(answered, KeyState{Token: s.Token, claimed: m.when, Payload: m.e.Payload}.born(m.e).done(m, 0))
		}
	case model.Processing:
		owner := s.Handle != 0 && s.Handle == m.e.Handle && !s.Released && !m.e.Disputed
		isOfThisClaim := s.Payload == m.e.Payload // with another payload, the call belongs to an earlier claim of that worker
		must := owner && isOfThisClaim && (m.NoLease || m.passed(m.when, s.lease) == no)
		next := s.done(m, 0)
		if m.NoAttempts && !s.Released {
			next.lock = s.Claim
		}
		m.finish(s, next, must)
	case model.Done:
		m.stay(true, s)
		m.stay(true, s.renewed(m))
		m.overwriteResult(s)
	default: // DEAD: a call that names no claim may complete it
		m.finish(s, s, false)
		m.finish(s, s.done(m, 0), false)
	}
}

// completeClaim handles the completion by claim, with or without an effect.
func (m *moves) completeClaim(s KeyState) {
	mine := m.mine(s)
	switch {
	case s.State == model.Processing && mine:
		m.finish(s, s.done(m, s.Claim), m.live(s))
		if m.RefusesRepeat { // its claim is gone after each completion
			m.unlockAfterFault(s)
		}
	case s.State == model.Done && mine:
		m.stay(m.e.Answer.Outcome == model.OK, s)
		m.stay(m.e.Answer.Outcome == model.OK, s.renewed(m))
		m.overwriteResult(s)
		if s.rival != 0 {
			m.commit(m.e.Answer.Outcome == model.OK, s)
		}
		if m.RefusesRepeat || m.excuses(model.TypedAnswers) {
			m.stay(m.failed(), s)
		}
	case s.State == model.Done && s.Claim == 0: // completed by key, so it is unknown by which claim
		m.stay(true, s)
		m.overwriteResult(s)
		m.stay(m.e.Answer.Outcome == model.OK, s.renewed(m))
	case m.TokenPerRecord:
		m.stale(s, s.done(m, s.Claim))
	default:
		next := s.done(m, m.e.Presented)
		m.stale(s, next)
		if next.Payload != m.e.Payload {
			next.Payload = m.e.Payload
			m.stale(s, next)
		}
	}
}

// unlockAfterFault lets a broken call give its own claim back, as a deferred unlock does. The message would come again anyway.
func (m *moves) unlockAfterFault(s KeyState) {
	mayBeLock := m.NoAttempts
	if mayBeLock && m.e.Fault != 0 && m.wroteEffects(0) {
		m.giveBack(s, false)
	}
}

// finish adds the possible outcomes of a call: it succeeds and leads to next, or it is refused and the record stays
// s. If must is set, it has to succeed. An error without proof leaves both open.
func (m *moves) finish(s, next KeyState, must bool) {
	unproved := m.failed() && m.e.Answer.Outcome == model.Unknown
	m.commit(m.e.Answer.Outcome == model.OK || !must && unproved, next)
	if !must || m.excuses(model.TypedAnswers) {
		m.stay(m.failed(), s)
	}
}

// done returns the record after its completion by the given claim.
func (s KeyState) done(m *moves, claim int) KeyState {
	s.State, s.lease, s.updated, s.Claim, s.Released, s.Nonce = model.Done, span{}, m.when, claim, false, ""
	s.committed = m.e.Kind == model.CommitEffect && (m.ReleasesByKey || len(m.Accepted) > 0)
	if m.e.Effect.ID != "" && !m.ReleasesByKey && m.Accepts(model.ReleaseAfterComplete) { // a completion by key can commit one, too
		s.committed = true
	}
	if s.created != (span{}) {
		s.updated = s.updated.hull(s.created)
	}
	if m.e.Kind == model.CompleteResult || m.e.HasResult {
		s.Result, s.HasResult = m.e.Result, true
	}
	return s
}

// renewed returns a DONE record whose dedup window a repeated completion has started again.
func (s KeyState) renewed(m *moves) KeyState {
	s.updated = m.when
	return s
}

// overwriteResult lets a further completion that the store may accept replace the result.
func (m *moves) overwriteResult(s KeyState) {
	if !m.e.HasResult || s.Result == m.e.Result {
		return
	}
	s.Result = m.e.Result
	m.stay(m.e.Answer.Outcome == model.OK, s)
	m.stay(m.e.Answer.Outcome == model.OK, s.renewed(m))
}
