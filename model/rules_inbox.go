package model

// applyOnce handles ApplyOnce: the first call creates a DONE record, every later one changes nothing.
func (m *moves) applyOnce(s KeyState) {
	answered := m.e.Answer.Outcome == OK
	switch s.State {
	case Absent:
		done := KeyState{State: Done, Token: s.Token, claimed: m.when, updated: m.when}.born(m.e)
		if m.e.firstTry != NoInstant {
			done.updated = done.updated.hull(at(m.e.firstTry))
		}
		m.commit(answered && m.e.Answer.Yes, done)
		m.stay(answered && !m.e.Answer.Yes && m.excuses(TypedAnswers), s)
	default:
		m.stay(answered && (!m.e.Answer.Yes || m.excuses(AtMostOneEffect)), m.afterDuplicate(s))
	}
}
