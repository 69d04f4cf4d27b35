package spec

import "github.com/effectonce/effectonce/model"

// lost is the state of a record after a crash of a server that may lose data ([model.Contract.LosesOnCrash]). The record
// may have fallen back to any earlier state, so every answer is allowed until a claim is granted. This may miss a
// defect, but never reports a false one.
const lost model.State = "LOST"

// mayLoseOnCrash reports whether a crash of the server may undo acknowledged calls.
func (r *Rules) mayLoseOnCrash() bool { return r.LosesOnCrash || r.excuses(model.SurvivesRestart) }

// undoneByCrash reports whether a later crash of the server may have undone the call.
func (m *moves) undoneByCrash() bool { return m.e.Crashed && m.mayLoseOnCrash() }

// serverCrash handles a crash of the server. The record stays; if the store may lose data, it may also become lost.
// A key without any call so far has nothing to lose.
func (m *moves) serverCrash(s KeyState) {
	m.next = append(m.next, s)
	if m.mayLoseOnCrash() && s != (KeyState{}) {
		m.next = append(m.next, s.lostAtCrash(m.e))
	}
}

// lostAtCrash returns the record after a crash that may have changed it.
func (s KeyState) lostAtCrash(e *Event) KeyState {
	return KeyState{
		State: lost, lostAt: e.Call, byConsumer: s.byConsumer, hadEffect: s.hadEffect || s.effects > 0,
		Born: s.Born, bornEnd: s.bornEnd, // so that an effect that the crash repeated is recognized
	}
}

// stepAfterCrash handles calls after a crash that may have changed the record. Even after a new claim, a token from
// before the crash may fit, because the store may have given it out again.
func (m *moves) stepAfterCrash(s KeyState) bool {
	e := m.e
	switch {
	case s.State == lost && e.Granted():
		m.claimAfterCrash(s)
		return true
	case s.State == lost:
		m.next = append(m.next, s)
		return true
	case s.lostAt > 0 && e.Kind.Fenced() && e.Presented != s.Claim && e.PresentedCall < s.lostAt:
		m.next = append(m.next, s, KeyState{State: lost, lostAt: s.lostAt, Born: s.Born, bornEnd: s.bornEnd})
		return true
	}
	return false
}

// claimAfterCrash handles the first certain claim after a crash. Only its attempts can show whether it is a first
// claim or a takeover.
func (m *moves) claimAfterCrash(s KeyState) {
	a := &m.e.Answer
	next := KeyState{
		State: model.Processing, Attempts: a.Attempts, lease: m.leaseEnd(m.e, m.when), claimed: m.when, Claim: m.e.Grants,
		Nonce: m.e.Nonce, Token: a.Token, tokenKnown: a.Token != "", lostAt: s.lostAt,
	}.born(m.e)
	if s.Born != 0 {
		next.Born, next.bornEnd = s.Born, s.bornEnd
	}
	if !m.e.Disputed {
		next.Handle = m.e.Handle
	}
	if m.NoAttempts {
		next.Attempts = 1
	}
	if !m.NoTimes && a.LeaseUntil != model.NoInstant && m.e.Nonce != "" {
		next.lease = at(a.LeaseUntil) // a repeated nonce may get its earlier claim, which survived the crash
	}
	m.next = append(m.next, next)
}
