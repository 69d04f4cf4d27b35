package spec

import (
	"cmp"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// This file has the rules of three designs: a fingerprint of the payload, a claim that is the mark, and a window from the claim.

// anyPayload is the fingerprint of a record that a late completion has written without one.
const anyPayload = -1

// refuseOtherPayload judges a Begin whose answer depends on the payload's fingerprint. It returns false for any other Begin.
// A refusal must change nothing and hand out no result.
func (m *moves) refuseOtherPayload(s KeyState) bool {
	a := &m.e.Answer
	differs := s.State != model.Absent && s.Payload != m.e.Payload
	switch {
	case a.State == model.Mismatch:
		isRightRefusal := differs && a.Result == ""
		mayBeLeftOver := s.State != model.Done && m.e.afterBrokenRival // the broken call may have written only its fingerprint
		m.move(isRightRefusal || mayBeLeftOver || m.excuses(model.TypedAnswers), m.afterDuplicate(s))
		return true
	case differs && s.Payload != anyPayload && m.saysDone(s):
		m.move(m.excuses(model.TypedAnswers), s)
		return true
	}
	return false
}

// saysDone reports whether a Begin was refused because the message is DONE. A refusal without a state could also come from the
// lock of the record's claim, so it counts only once that lock has expired.
func (m *moves) saysDone(s KeyState) bool {
	a := &m.e.Answer
	isUnlocked := s.State == model.Done && m.e.Alone && m.passed(m.when, m.leaseEnd(m.e, s.claimed)) == yes
	if a.Outcome != model.OK || a.Yes {
		return false
	}
	return a.State == model.Done || (a.State == model.Absent && isUnlocked)
}

// choosePayload lets a completion by key write its own fingerprint over that of its successor. m.next[first:] are the states that
// the completion has added.
func (m *moves) choosePayload(before KeyState, first int) {
	for _, s := range m.next[first:] {
		if s.State != model.Done {
			continue
		}
		if s.Payload != m.e.Payload {
			s.Payload = m.e.Payload
			m.next = append(m.next, s)
		}
		if m.e.Payload != 0 && m.Accepts(model.LateWorker) && m.mayBeLate(before) {
			s.Payload = anyPayload
			m.next = append(m.next, s)
		}
	}
}

// setAfterBrokenRival finds the Mismatch answers that may follow a call with another payload which a fault has broken.
func setAfterBrokenRival(events []Event) {
	for i := range events {
		e := &events[i]
		if e.Answer.State != model.Mismatch {
			continue
		}
		for k := range events {
			rival := &events[k]
			if rival.Call >= e.Return {
				break
			}
			isBroken := rival.Fault != 0 && rival.Answer.Outcome != model.OK
			if isBroken && rival.Key == e.Key && rival.Payload != e.Payload {
				e.afterBrokenRival = true
			}
		}
	}
}

// mark handles the first Begin of a store with [model.Contract.ClaimIsMark].
func (m *moves) mark() {
	marked := KeyState{State: model.Done, Claim: m.e.Grants, claimed: m.when, updated: m.when}
	m.move(m.e.Granted(), marked.born(m.e))
}

// unmark handles the Release of a store with [model.Contract.ClaimIsMark]. That Release names no owner, so it may also remove the mark of
// a later window.
func (m *moves) unmark(s KeyState) {
	isOwn := s.State == model.Done && s.Claim == m.e.Presented
	m.move(m.e.Answer.Outcome == model.OK, s.forgotten())
	isBroken := m.e.Fault != 0 // a best-effort Release returns nil then, and leaves the mark as one that returns the error does
	if !isOwn || isBroken || m.excuses(model.TakeoverAfterExpiry) {
		m.stay(true, s)
	}
}

// windowStart returns the claim from which the window of a newly claimed record may count. A takeover may keep the time of the
// first claim, unless that window is over.
func (m *moves) windowStart(s KeyState) span {
	switch {
	case !m.WindowFromClaim:
		return span{}
	case s.State != model.Processing || s.created == span{} || m.windowEnded(s, m.when) == yes:
		return m.when
	case m.Retention == model.ByItself && m.e.Lease >= m.Window: // the lease is the TTL, so each claim has to renew it
		return m.when
	}
	return s.created
}

// windowEnded says whether the TTL that began with the record's first claim is over.
func (r *Rules) windowEnded(s KeyState, now span) comparison {
	if s.created == (span{}) || r.Retention != model.ByItself {
		return no
	}
	return r.passed(now, s.created.add(r.Window).widen(r.ClockError))
}

// setFirstTries notes when the earliest failed or overlapping ApplyOnce of each message was called. An inbox may create its record
// before the effect's transaction. A failed call can then leave that record, and the window counts from that call.
func setFirstTries(h *history.History, events []Event) {
	if !h.Contract.WindowFromClaim {
		return
	}
	failedAt := map[model.Key]model.Instant{}
	for i := range events {
		e := &events[i]
		if e.Kind != model.ApplyOnce {
			continue
		}
		e.firstTry = failedAt[e.Key]
		at := cmp.Or(e.CalledAt, e.Now)
		switch {
		case e.Answer.Outcome != model.OK || !e.Alone:
			failedAt[e.Key] = min(cmp.Or(e.firstTry, at), at)
		case e.Answer.Yes:
			delete(failedAt, e.Key)
		}
	}
}
