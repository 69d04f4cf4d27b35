package spec

import "github.com/effectonce/effectonce/model"

// applyOnce handles ApplyOnce: the first call creates a DONE record, every later one changes nothing.
func (m *moves) applyOnce(s KeyState) {
	answered := m.e.Answer.Outcome == model.OK
	switch s.State {
	case model.Absent:
		done := KeyState{State: model.Done, Token: s.Token, claimed: m.when, updated: m.when}.born(m.e)
		if m.e.firstTry != model.NoInstant {
			done.updated = done.updated.hull(at(m.e.firstTry))
		}
		m.commit(answered && m.e.Answer.Yes, done)
		m.stay(answered && !m.e.Answer.Yes && m.excuses(model.TypedAnswers), s)
	default:
		m.stay(answered && (!m.e.Answer.Yes || m.excuses(model.AtMostOneEffect)), m.afterDuplicate(s))
	}
}
