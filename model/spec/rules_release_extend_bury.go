package spec

import "github.com/effectonce/effectonce/model"

// ownerCall handles Release, Extend and Bury.
func (m *moves) ownerCall(s KeyState) {
	if m.ClaimIsMark {
		m.unmark(s)
		return
	}
	mine := m.mine(s)
	if m.mayIgnore(s, mine) {
		m.stay(m.e.Answer.Outcome == model.OK, s)
	}
	hasLock := s.State == model.Absent && s.lock != 0 && s.lock == m.e.Presented
	if hasLock && m.e.Kind == model.Extend {
		held := KeyState{State: model.Processing, Attempts: 1, Claim: s.lock, Token: s.Token, lease: m.leaseEnd(m.e, m.when), claimed: m.when}
		if m.e.held != nil {
			held.Payload = m.e.held.Payload
		}
		m.move(m.e.Answer.Outcome == model.OK, held)
	}
	switch {
	case s.State == model.Processing && mine:
		m.loseRelease(s)
		for _, next := range m.afterOwnerCall(s) {
			m.finish(s, next, m.live(s))                               // an owner that released its claim may be refused
			if m.e.Kind == model.Extend && m.NoTimes && m.noAnswer() { // the lost reply may have held a new token
				next.Claim, next.Handle = m.e.ID, 0
				m.next = append(m.next, next)
			}
		}
	case s.State == model.Done && m.e.Answer.State == model.Processing && m.excuses(model.DoneStaysDone):
		m.next = append(m.next, m.reopened(s))
	case s.State == model.Done && (mine || s.Claim == 0):
		m.stay(m.e.Kind != model.Extend || m.failed() || m.matchesRecord(s), s)
	case s.State == model.Dead && mine && m.e.Kind == model.Bury: // a repeated Bury
		m.stay(true, s)
		s.updated = m.when
		m.stay(m.e.Answer.Outcome == model.OK, s)
	case s.State == model.Processing:
		m.stale(s, m.afterOwnerCall(s)...)
	case s.State != model.Absent && m.e.Kind != model.Extend && m.e.Answer.Outcome == model.OK:
		m.stale(s, m.overwritten(s)...)
	default:
		m.stale(s)
	}
}

// mayIgnore reports whether the call may return nil and change nothing. A worker does nothing more after a Release, so the
// answer matters only if the message then waits for a running lease. After a Bury it acknowledges the message, which is safe
// only if the message has ended. After an Extend it goes on working.
func (m *moves) mayIgnore(s KeyState, mine bool) bool {
	switch m.e.Kind {
	case model.Release:
		mayBeHeld := m.live(s) || s.awaitsRelease
		return s.State != model.Processing || !mine || !mayBeHeld
	case model.Bury:
		return s.State == model.Done || s.State == model.Dead
	}
	return false
}

// loseRelease is for a best-effort Release, which returns nil although a fault has broken its request. The message then waits for
// the end of the lease at most, just as after an error.
func (m *moves) loseRelease(s KeyState) {
	isBrokenRelease := m.e.Kind == model.Release && m.e.Fault != 0
	if !isBrokenRelease || m.e.Answer.Outcome != model.OK {
		return
	}
	m.stay(true, s)

	arrivesLate := m.afterOwnerCall(s)[0]
	arrivesLate.lease.to = max(arrivesLate.lease.to, s.lease.to)
	arrivesLate.awaitsRelease = true
	m.move(true, arrivesLate)
}

// overwritten returns what a stale Release or Bury makes of a DONE or DEAD record if the store does not check the claim.
func (m *moves) overwritten(s KeyState) []KeyState {
	s.State, s.HasResult, s.Result = model.Processing, false, ""
	if m.e.Kind == model.Release {
		return append(m.afterOwnerCall(s), s.forgotten())
	}
	return m.afterOwnerCall(s)
}

// afterOwnerCall returns what the call may make of the record if its claim is accepted.
func (m *moves) afterOwnerCall(s KeyState) []KeyState {
	s.updated = m.when
	switch m.e.Kind {
	case model.Release: // the store may accept or refuse the owner's further calls, so it may also have changed the token
		s.lease, s.Released, s.tokenKnown = m.visibleFrom(m.e, m.when), true, false
		s.awaitsRelease = false
		if m.ReleasesAtOnce && m.NoAttempts && m.MaxAttempts == 0 { // the record holds nothing that the next claim needs
			return []KeyState{s, s.forgotten()}
		}
		return []KeyState{s}
	case model.Bury:
		s.State = model.Dead
		return []KeyState{s}
	}
	later := s
	s.lease = m.leaseEnd(m.e, m.when)
	if later.lease.to > s.lease.to {
		return m.matchingAnswer(s, later)
	}
	return m.matchingAnswer(s)
}

// matchingAnswer keeps the states that the answer describes. Without an answer it keeps all.
func (m *moves) matchingAnswer(ends ...KeyState) []KeyState {
	if m.e.Answer.Outcome != model.OK {
		return ends
	}
	var matching []KeyState
	for _, s := range ends {
		if m.matchesRecord(s) {
			matching = append(matching, m.believeLease(s))
		}
	}
	return matching
}

// reopened is a DONE record that an Extend made a claim again, which DoneStaysDone excuses.
func (m *moves) reopened(s KeyState) KeyState {
	s.State, s.Claim, s.updated, s.lease = model.Processing, m.e.Presented, span{}, anytime
	if end := m.e.Answer.LeaseUntil; !m.NoTimes && end != model.NoInstant {
		s.lease = at(end)
	}
	return s
}

// giveBackAfterFailure lets a completion whose effect has failed release its own claim. The store may hold the message back for
// the length of one more lease.
func (m *moves) giveBackAfterFailure(s KeyState) {
	if !m.e.EffectFailed || m.e.Answer.Outcome == model.OK {
		return
	}
	if s.State != model.Processing || s.Claim != m.e.Presented {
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
