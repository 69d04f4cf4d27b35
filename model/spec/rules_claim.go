package spec

import (
	"strconv"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// begin handles Begin and BeginAs.
func (m *moves) begin(s KeyState) {
	if m.putOff(s) || m.stillCached() {
		m.next = append(m.next, s)
	}
	if m.e.Fault != 0 && m.e.saysBusy() {
		m.beginAsIfFailed(s)
	}
	if m.refuseOtherPayload(s) {
		return
	}
	switch s.State {
	case model.Absent:
		m.claim(s, 1)
		if m.excuses(model.TypedAnswers) {
			m.refuseAbsent(s)
		}
	case model.Processing:
		m.beginClaimed(s)
	default:
		m.refuse(m.afterDuplicate(s))
		if m.excuses(model.DoneStaysDone) {
			m.claim(s, s.Attempts+1)
		}
	}
}

// putOff reports whether a Begin may send its caller away, whatever the record says. The message then comes again, and nothing is
// lost. A store may find the row locked by another call, or a lock that is left to expire after the message was done. It may lose
// the insert, and find the record expired when it reads it.
func (m *moves) putOff(s KeyState) bool {
	busy := m.e.saysBusy()
	wasDone := s.State == model.Done || s.State == model.Absent && m.e.completedAt != model.NoInstant
	locked := wasDone && m.e.lockedUntil != model.NoInstant && m.passed(m.when, at(m.e.lockedUntil).widen(m.ClockError)) != yes
	if m.e.isBareRefusal() && m.e.Contended || busy && locked {
		return true
	}
	if m.e.refusedBesidePrune && m.ExpiresLate && s.State == model.Processing { // the job has removed the claim that it was taking over
		return true
	}
	if failed := m.failed() && m.e.Answer.Refusal == history.Failed; m.Clock != model.ServerClock || !busy && !failed {
		return false
	}
	call := span{m.e.CalledAt, m.e.ReturnedAt}
	expires := func(written span) bool {
		return m.Retention == model.ByItself && m.passed(call, written.add(m.Window).widen(m.ClockError)) == unclear
	}
	if s.State == model.Processing {
		return !m.NoLease && m.passed(call, s.lease) == unclear || expires(s.claimed) || m.windowEnded(s, call) == unclear
	}
	return s.State == model.Done && expires(s.updated)
}

// beginAsIfFailed is for a call that says "busy" after a fault. Its caller tries again, as it would after an error. So the call may
// have left the record alone, or may have met a claim that its own first try has written.
func (m *moves) beginAsIfFailed(s KeyState) {
	busy := m.e
	m.e = busy.asFailed()
	m.next = append(m.next, s)
	m.begin(s)
	m.e = busy
}

// stillCached reports whether a worker may call a message DONE although its TTL has ended for another worker. It was handled, so
// nothing is lost. But a mark that outlives its result would hand the caller an empty response.
func (m *moves) stillCached() bool {
	if m.e.hasStrangeResult {
		return false
	}
	return m.Retention == model.ByItself && m.e.isBareRefusal() && m.e.Answer.State != model.Processing && m.e.completedAt != model.NoInstant &&
		m.passed(m.when, at(m.e.completedAt).add(m.Window).widen(m.ClockError)) != no && m.passed(m.when, m.latestExpiry(m.e.completedAt)) != yes
}

// beginClaimed handles a Begin on a claimed record.
func (m *moves) beginClaimed(s KeyState) {
	over := m.passed(m.when, s.lease)
	if m.NoLease && !s.Released && s.Claim != 0 {
		over = no
	}
	again := m.e.Nonce != "" && m.e.Nonce == s.Nonce
	if (over != yes || m.excuses(model.TakeoverAfterExpiry)) && again {
		m.regrant(s)
	}
	if over != yes && (!again || s.Released) || over == yes && m.excuses(model.TakeoverAfterExpiry) {
		m.refuse(s)
	}
	switch {
	case over != no:
		m.takeover(s)
	case m.excuses(model.ExclusiveClaim):
		m.claimLive(s)
	case m.excuses(model.NoEarlySteal) && (!m.NoAttempts || m.when.from > s.claimed.to):
		m.earlyTakeover = true // a store with a wrong clock also returns a wrong lease
		m.takeover(s)          // one more attempt shows that the store meant a takeover
		m.earlyTakeover = false
	}
}

// takeover claims an expired claim. If the attempts are spent, the message becomes DEAD instead. A replayed message
// keeps its attempts, so then the store may do either.
func (m *moves) takeover(s KeyState) {
	if m.attemptsSpent(s) {
		m.refuse(s.dead())
		if s.Claim != 0 && !m.excuses(model.AttemptsCountClaims) {
			return
		}
	}
	m.claim(s, s.Attempts+1)
}

// claim grants the record to the caller with the given attempt.
func (m *moves) claim(s KeyState, attempts int) {
	if m.ClaimIsMark {
		m.mark()
		return
	}
	a := &m.e.Answer
	granted := a.Outcome == model.OK && a.Yes
	fresh := s.State == model.Absent
	next := KeyState{
		State: model.Processing, Attempts: attempts, lease: m.leaseEnd(m.e, m.when), claimed: m.when,
		Claim: m.e.Grants, Nonce: m.e.Nonce, Token: s.Token, Born: s.Born, bornEnd: s.bornEnd,
		Payload: m.e.Payload, created: m.windowStart(s),
	}
	if fresh {
		next = next.born(m.e)
		next.updated = m.when
		if m.TokenPerRecord {
			next.Token = "" // the token of an earlier record may come again
		}
	}
	if !granted {
		m.move(false, next)
		if !fresh { // the call may have taken the claim over before its error
			m.unlockAfterFault(next)
		}
		return
	}
	if !m.e.Disputed {
		next.Handle = m.e.Handle
	}
	if a.Token != "" {
		next.Token, next.tokenKnown = a.Token, true
	}
	if !m.NoAttempts && a.Attempts != attempts && m.excuses(model.AttemptsCountClaims) {
		next.Attempts = a.Attempts
	}
	if !m.NoTimes && !m.nearLease(a.LeaseUntil, next.lease) && m.excusesLease(a.LeaseUntil, next.lease) {
		next.lease = at(a.LeaseUntil)
	}
	m.move(m.matchesClaim(s, next, fresh), next)
}

// matchesClaim reports whether the answer describes the new claim.
func (m *moves) matchesClaim(s, next KeyState, fresh bool) bool {
	a := &m.e.Answer
	switch {
	case a.State != model.Processing && !m.hidesRecord():
		return m.excuses(model.TypedAnswers)
	case !m.NoAttempts && a.Attempts != next.Attempts:
		return false
	case !m.newToken(a.Token, s.Token, fresh) && !m.excuses(model.StaleClaimRefused):
		return false
	case m.NoTimes:
		return true
	}
	return m.nearLease(a.LeaseUntil, next.lease) || m.excuses(model.TypedAnswers)
}

// newToken reports whether token can identify a new claim after the token last. fresh is true for a new record.
func (r *Rules) newToken(token, last string, fresh bool) bool {
	if fresh && r.TokenPerRecord {
		last = ""
	}
	switch {
	case token == "":
		return !r.OrderedToken
	case !r.OrderedToken:
		return token != last
	}
	n, err := strconv.ParseUint(token, 10, 64)
	if err != nil {
		return false
	}
	m, err := strconv.ParseUint(last, 10, 64)
	return err != nil || n > m
}

// excusesLease reports whether a wrong end of a lease is excused. An end that is too early allows an early
// takeover, one that is too late delays it.
func (m *moves) excusesLease(got model.Instant, want span) bool {
	if got < want.from || m.earlyTakeover {
		return m.excuses(model.NoEarlySteal)
	}
	return m.excuses(model.TakeoverAfterExpiry)
}

// regrant answers an owner that repeats its nonce: the same claim, unchanged.
func (m *moves) regrant(s KeyState) {
	a := &m.e.Answer
	next := m.learnToken(s)
	if a.Outcome != model.OK || !a.Yes {
		m.move(false, s)
		return
	}
	if s.Handle == 0 {
		next.Claim = m.e.Grants // the first answer was lost, so only this one can be presented
	}
	if next.Handle = m.e.Handle; m.e.Disputed {
		next.Handle = 0
	}
	m.move(next.Claim == m.e.Grants && m.matchesRecord(s), next)
}

// refuse answers "not claimed" with the unchanged record.
func (m *moves) refuse(s KeyState) {
	m.move(m.e.Answer.Outcome == model.OK && !m.e.Answer.Yes && m.matchesRecord(s), m.believeLease(m.learnToken(s)))
}

// refuseAbsent answers "not claimed" although there is no record, which TypedAnswers excuses. The store did
// nothing, or it created a claim that no worker knows of.
func (m *moves) refuseAbsent(s KeyState) {
	refused := m.e.Answer.Outcome == model.OK && !m.e.Answer.Yes
	m.move(refused, s)
	m.move(refused, KeyState{
		State: model.Processing, Attempts: 1, lease: m.leaseEnd(m.e, m.when), claimed: m.when,
		Claim: m.e.ID, Nonce: m.e.Nonce, Token: s.Token,
	}.born(m.e))
}

// claimLive claims a live claim, which ExclusiveClaim excuses. The attempt may be one more, the same, or the first.
func (m *moves) claimLive(s KeyState) {
	first := len(m.next)
	defer func() {
		for i := range m.next[first:] {
			next := &m.next[first+i]
			if next.rival = min(s.Claim, next.Claim); s.rival != 0 {
				next.rival = min(next.rival, s.rival)
			}
		}
	}()
	m.claim(s, s.Attempts+1)
	m.claim(s, s.Attempts)
	if s.Attempts > 1 {
		m.claim(s.forgotten(), 1)
	}
}
