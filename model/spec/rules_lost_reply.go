package spec

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// noAnswer reports whether no answer of the store came through, because of a fault, because the call never
// returned, or because TypedAnswers excuses the error. Then the call may or may not have taken effect.
func (m *moves) noAnswer() bool {
	return m.e.Answer.Outcome == model.Unknown && (m.e.Fault != 0 || m.e.Return == 0 || m.excuses(model.TypedAnswers))
}

// failed reports whether the store itself returned an error.
func (m *moves) failed() bool { return m.e.Answer.Outcome != model.OK && !m.noAnswer() }

// neverArrived handles a call that certainly did not reach the store because of a fault. It does not apply to a
// delivery, because there the error may concern only the last of several calls that the consumer made.
func (m *moves) neverArrived(s KeyState) bool {
	a := &m.e.Answer
	if m.e.Kind == model.Deliver || a.Outcome != model.NotApplied || !slices.Contains([]history.Refusal{history.Failed, history.Refused, history.TimedOut}, a.Refusal) || m.e.Fault == 0 || !m.wroteEffects(0) {
		return false
	}
	m.next = append(m.next, s)
	return true
}

// move adds a state if the answer fits it (answered) or if there is no answer.
func (m *moves) move(answered bool, s KeyState) {
	if answered || m.noAnswer() {
		m.next = append(m.next, s)
	}
}

// commit is move for a state in which the call wrote its effect.
func (m *moves) commit(answered bool, s KeyState) {
	if !m.wroteEffects(1) {
		return
	}
	m.move(answered, s)
}

// stay is move for a state in which the call did not write its effect.
func (m *moves) stay(answered bool, s KeyState) {
	if !m.wroteEffects(0) {
		return
	}
	m.move(answered, s)
}

// wroteEffects reports whether n effects of this call were found, or could have been.
func (m *moves) wroteEffects(n int) bool {
	switch rows := m.e.Rows; {
	case rows < 0 || m.e.Effect.ID == "" || rows == n:
		return true
	case rows > n:
		return m.excuses(model.AtMostOneEffect)
	default:
		return m.excuses(model.NoLostEffect) || m.undoneByCrash()
	}
}
