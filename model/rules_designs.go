package model

import "cmp"

// This file has the rules of three designs: a fingerprint of the payload, a claim that is the mark, and a window from the claim.

// anyPayload is the fingerprint of a record that a late completion has written without one.
const anyPayload = -1

// refuseOtherPayload reports whether it has judged a Begin. A refusal changes nothing, and hands out no result.
func (m *moves) refuseOtherPayload(s KeyState) bool {
	a := &m.e.Answer
	differs := s.State != Absent && s.Payload != m.e.Payload
	switch {
	case a.State == Mismatch:
		leftOver := s.State != Done && m.e.afterBrokenRival // that call may have written its fingerprint alone
		m.move(differs && a.Result == "" || leftOver || m.excuses(TypedAnswers), m.afterDuplicate(s))
		return true
	case differs && s.Payload != anyPayload && m.saysDone(s):
		m.move(m.excuses(TypedAnswers), s)
		return true
	}
	return false
}

// saysDone takes a refusal without a reason for DONE, once no lock of the record's claim can be left.
func (m *moves) saysDone(s KeyState) bool {
	a := &m.e.Answer
	isUnlocked := s.State == Done && m.e.Alone && m.passed(m.when, m.leaseEnd(m.e, s.claimed)) == yes
	return a.Outcome == OK && !a.Yes && (a.State == Done || a.State == Absent && isUnlocked)
}

// choosePayload lets a completion by key write its own fingerprint over that of its successor. The states from first on are its own.
func (m *moves) choosePayload(before KeyState, first int) {
	for _, s := range m.next[first:] {
		if s.State != Done {
			continue
		}
		if s.Payload != m.e.Payload {
			s.Payload = m.e.Payload
			m.next = append(m.next, s)
		}
		if m.e.Payload != 0 && m.Accepts(LateWorker) && m.mayBeLate(before) {
			s.Payload = anyPayload
			m.next = append(m.next, s)
		}
	}
}

func setAfterBrokenRival(events []Event) {
	for i := range events {
		e := &events[i]
		for k := 0; e.Answer.State == Mismatch && k < len(events) && events[k].Call < e.Return; k++ {
			rival := &events[k]
			if rival.Key == e.Key && rival.Payload != e.Payload && rival.Fault != 0 && rival.Answer.Outcome != OK {
				e.afterBrokenRival = true
			}
		}
	}
}

// mark handles the first Begin of a store with [Contract.ClaimIsMark].
func (m *moves) mark() {
	marked := KeyState{State: Done, Claim: m.e.Grants, claimed: m.when, updated: m.when}
	m.move(m.e.Granted(), marked.born(m.e))
}

// unmark handles its Release. That names no owner, so it also removes the mark of a later window.
func (m *moves) unmark(s KeyState) {
	isOwn := s.State == Done && s.Claim == m.e.Presented
	m.move(m.e.Answer.Outcome == OK, s.forgotten())
	if !isOwn || m.excuses(TakeoverAfterExpiry) {
		m.stay(true, s)
	}
}

// windowStart returns the claim from which the window of a newly claimed record may count. A takeover may keep the time of the
// first claim, unless that window is over.
func (m *moves) windowStart(s KeyState) span {
	switch {
	case !m.WindowFromClaim:
		return span{}
	case s.State != Processing || s.created == span{} || m.windowEnded(s, m.when) == yes:
		return m.when
	case m.Retention == ByItself && m.e.Lease >= m.Window: // the lease is the TTL, so each claim has to renew it
		return m.when
	}
	return s.created
}

// windowEnded says whether the TTL that began with the record's first claim is over.
func (r *Rules) windowEnded(s KeyState, now span) comparison {
	if s.created == (span{}) || r.Retention != ByItself {
		return no
	}
	return r.passed(now, s.created.add(r.Window).widen(r.ClockError))
}

// setFirstTries is for an inbox that creates its record before the transaction of the effect. A call that fails may leave that record.
func (h *History) setFirstTries(events []Event) {
	if !h.Contract.WindowFromClaim {
		return
	}
	failedAt := map[Key]Instant{}
	for i := range events {
		e := &events[i]
		if e.Kind != ApplyOnce {
			continue
		}
		e.firstTry = failedAt[e.Key]
		switch at := cmp.Or(e.CalledAt, e.Now); {
		case e.Answer.Outcome != OK || !e.Alone:
			failedAt[e.Key] = min(cmp.Or(e.firstTry, at), at)
		case e.Answer.Yes:
			delete(failedAt, e.Key)
		}
	}
}
