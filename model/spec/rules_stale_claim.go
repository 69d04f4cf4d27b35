package spec

import "github.com/effectonce/effectonce/model"

// stale handles a call whose claim is not the current one. It must be refused. changed lists what the call would do
// to the record if it were accepted, which only an excused invariant allows. If tokens start again with each
// record, the store cannot tell a claim on an earlier record from the current one.
func (m *moves) stale(s KeyState, changed ...KeyState) {
	m.stay(m.failed(), s)
	if s.State == model.Absent && m.e.Presented == 0 && m.excuses(model.TypedAnswers) { // neither a record nor a claim, so nothing is stale
		m.stay(m.e.Answer.Outcome == model.OK, s)
	}
	earlier := s.State == model.Absent || m.mayBeOfEarlierRecord(s)
	alike := m.TokenPerRecord && earlier && (s.State == model.Processing || s.State == model.Done || s.State == model.Dead && m.e.Kind == model.Bury)
	excused := m.excuses(model.StaleClaimRefused) || earlier && m.excuses(model.StaleClaimRefusedAfterForgetting)
	if !alike && !excused {
		return
	}
	m.stay(m.e.Answer.Outcome == model.OK, s)
	if s.State != model.Processing && !excused {
		return
	}
	behind := excused && m.failed() && m.e.Effect.ID == "" // the call was refused, but took effect
	for _, next := range changed {
		m.commit(m.e.Answer.Outcome == model.OK || behind, next)
	}
}

// mine reports whether the call presents the record's current claim, and in time if the contract says RefusesLate.
func (m *moves) mine(s KeyState) bool {
	if s.rival != 0 && s.rival <= m.e.Presented {
		return true
	}
	if s.Claim == 0 || s.Claim != m.e.Presented {
		return false
	}
	late := s.State == model.Processing && !s.Released && !m.NoLease && m.passed(m.when, s.lease) == yes
	return !late || !m.RefusesLate
}

// live reports whether the lease certainly still runs and the claim was not released.
func (m *moves) live(s KeyState) bool {
	return !s.Released && (m.NoLease || m.passed(m.when, s.lease) == no)
}

// mayBeOfEarlierRecord reports whether the presented claim may belong to an earlier record of the same key.
// Overlapping operations may have taken effect in either order, whatever their numbers say.
func (m *moves) mayBeOfEarlierRecord(s KeyState) bool {
	p := m.e.Presented
	return p != 0 && (p < s.Born || p > s.Born && m.e.PresentedCall <= s.bornEnd)
}
