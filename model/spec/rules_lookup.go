package spec

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// lookup handles Lookup. For an absent record ErrNotFound is as good as found=false.
func (m *moves) lookup(s KeyState) {
	a := &m.e.Answer
	m.move(a.Outcome == model.OK && m.matchesLookup(s, a.Yes), m.believeLease(m.learnToken(s)))
	if s.State == model.Absent && a.Refusal == history.NotFound {
		m.next = append(m.next, s)
	}
}

// matchesLookup reports whether the answer of a Lookup describes the record.
func (m *moves) matchesLookup(s KeyState, found bool) bool {
	if s.State == model.Absent {
		return !found
	}
	return found && m.matchesRecord(s)
}

// hidesRecord reports whether the answer has no record and needs none. The nil of an Extend says all that its caller needs.
func (m *moves) hidesRecord() bool {
	return (m.NoRecord && m.e.Kind.Claims() || m.e.Kind == model.Extend) && m.e.Answer.State == model.Absent
}

// hidesDeath reports whether the attempts of a message are spent, and the store has no word for that. It refuses the message as
// finished or as busy.
func (m *moves) hidesDeath(s KeyState) bool {
	isSpent := s.State == model.Dead && m.MaxAttempts > 0 && s.Attempts >= m.MaxAttempts
	return isSpent && m.NoAttempts && m.e.Answer.State != model.Dead
}

// matchesRecord reports whether the answer describes the record. Only the state and the result must be there, because a
// missing field misleads no caller. No caller acts on the reason, on UpdatedAt of a claim, or on the attempts and the lease of
// a DONE record, so these may have any value.
func (m *moves) matchesRecord(s KeyState) bool {
	a := &m.e.Answer
	switch {
	case m.hidesRecord():
		return true
	case m.hidesDeath(s):
		return a.State == model.Done || a.State == model.Processing
	case a.State != s.State:
		return m.excuses(model.TypedAnswers)
	case !m.NoAttempts && s.State != model.Done && s.Attempts != 0 && a.Attempts != 0 && a.Attempts != s.Attempts && !m.excuses(model.AttemptsCountClaims):
		return false
	case s.State == model.Processing && a.Token != "" && s.tokenKnown && a.Token != s.Token && !m.excuses(model.StaleClaimRefused) && !m.excuses(model.TypedAnswers):
		return false // once the record is DONE or DEAD, no claim needs its token, and a store may use the row's version
	case s.HasResult && a.Result != s.Result: // a duplicate treats an empty result and none alike
		return m.excuses(model.DoneStaysDone)
	case m.NoTimes:
		return true
	case s.State == model.Processing && a.LeaseUntil != model.NoInstant:
		return m.nearLease(a.LeaseUntil, s.lease) || m.excusesLease(a.LeaseUntil, s.lease) || m.excuses(model.TypedAnswers)
	case s.State == model.Done && a.UpdatedAt != model.NoInstant: // the dedup window starts there
		late := a.UpdatedAt > s.updated.to && m.excuses(model.ForgottenAfterWindow)
		return m.near(a.UpdatedAt, s.updated) || late || m.excuses(model.RememberedInWindow) || m.excuses(model.TypedAnswers)
	}
	return true
}

// believeLease takes a wrong end of a lease for the record's real one if it is excused as that. Later answers must agree
// with it. So they decide whether the lease has the wrong length, or whether only one answer was wrong.
func (m *moves) believeLease(s KeyState) KeyState {
	a := &m.e.Answer
	if m.excused == 0 || s.State != model.Processing || a.Outcome != model.OK || m.NoTimes || a.LeaseUntil == model.NoInstant || m.excuses(model.TypedAnswers) {
		return s
	}
	if !m.nearLease(a.LeaseUntil, s.lease) && m.excusesLease(a.LeaseUntil, s.lease) {
		s.lease = at(a.LeaseUntil)
	}
	return s
}

// learnToken takes the token from an answer if the answer to the claim itself was lost.
func (m *moves) learnToken(s KeyState) KeyState {
	if a := &m.e.Answer; !s.tokenKnown && !s.Released && s.Claim != 0 && a.Outcome == model.OK && a.Token != "" {
		s.Token, s.tokenKnown = a.Token, true
	}
	return s
}
