package spec

import (
	"cmp"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// This file has the moves of calls that name no owner, and the moves that an accepted risk adds. An accepted risk changes nothing
// for the other calls on the message.

func (m *moves) riskyMoves(s KeyState) {
	if m.ClaimIsMark {
		return
	}
	kind := m.e.Kind
	answered := m.e.Answer.Outcome == model.OK
	failedByFault := !answered && m.e.Fault != 0
	switch {
	case kind == model.Release && m.ReleasesByKey:
		if s.State != model.Done || !m.e.sparesDone() {
			m.removeByKey(s, answered)
		}
	case kind == model.Release:
		if m.Accepts(model.ReleaseAfterComplete) && m.mayRemoveOwnDone(s) {
			m.giveBack(s, answered)
		}
	case kind == model.Complete && failedByFault && m.e.held != nil: // its clean-up may be a release by key
		if s.State == model.Processing && s.Claim == m.e.held.Grants {
			m.giveBack(s, true)
		}
		m.removeByKey(s, true)
	case answered && kind.Completes():
		isAccepted := m.Accepts(model.LateWorker) || m.Accepts(model.SilentLateComplete)
		if isAccepted && m.mayBeLate(s) && m.mayDropCompletion(s) {
			m.stay(true, s)
		}
	}
}

// mayRemoveOwnDone reports whether a release presents the claim that has made the message DONE. A store that spares DONE without a
// race has to spare it in a race, too.
func (m *moves) mayRemoveOwnDone(s KeyState) bool {
	if s.State != model.Done || s.committed || !m.e.triedToComplete {
		return false
	}
	completedClaim := cmp.Or(s.Claim, s.lock) // a completion by key names none
	return completedClaim == m.e.Presented && !m.e.isHarmless(history.FoundDone)
}

// mayBeLate reports whether the caller's lease may be over, or its claim has ended in another way. Only time and excused calls can
// end a claim behind its owner's back.
func (m *moves) mayBeLate(s KeyState) bool {
	held := m.e.held
	switch {
	case held == nil:
		return false
	case s.State == model.Processing && s.Claim == held.Grants:
		return !m.live(s)
	case m.excuses(model.NoEarlySteal): // a lease that the store has cut short makes no worker late
		return m.leaseIsOver() != no
	case !m.e.triedToComplete || s.State != model.Done:
		return true
	case s.Claim != 0 && s.Claim != held.Grants: // another claim has made the message DONE
		return true
	}
	return m.leaseIsOver() != no
}

func (m *moves) leaseIsOver() comparison {
	if m.NoLease {
		return no
	}
	return m.passed(m.when, m.leaseEnd(m.e.held, m.now(m.e.held)))
}

// removeByKey lets a call remove a record that is not its caller's claim. No risk covers a DONE that was committed with its effect,
// because the effect would then be in the user's database twice.
func (m *moves) removeByKey(s KeyState, answered bool) {
	if len(m.Accepted) == 0 || m.e.held == nil || s.committed {
		return
	}
	if s.State != model.Processing && s.State != model.Done {
		return
	}
	afterComplete := m.e.triedToComplete && (s.State == model.Done || m.leaseIsOver() != yes)
	switch {
	case m.Accepts(model.LateWorker) && m.mayBeLate(s):
		m.giveBack(s, answered)
	case m.Accepts(model.ReleaseAfterComplete) && (afterComplete || m.NoLease): // without a lease, only this risk ends another's claim
		m.giveBack(s, answered)
	}
}

// giveBack lets the message be claimed at once.
func (m *moves) giveBack(s KeyState, answered bool) {
	s.State = model.Processing
	s.lease = span{model.FirstInstant, m.when.to}
	s.updated = m.when
	s.Released = true
	s.tokenKnown = false
	s.Result, s.HasResult = "", false
	m.move(answered, s)
	if m.NoAttempts {
		m.move(answered, s.forgotten())
	}
}

// repeatRelease lets a driver's retry of a release by key remove what this call has just written. m.next[first:] are the states
// that this call has added.
func (m *moves) repeatRelease(first int) {
	if !m.e.besideBrokenRelease || !m.Accepts(model.LateWorker) {
		return
	}
	for _, s := range m.next[first:] {
		isExposed := s.State == model.Processing || (s.State == model.Done && !m.e.sparesDone())
		if isExposed && !s.committed {
			m.giveBack(s, true)
		}
	}
}
