package spec

import "github.com/effectonce/effectonce/model"

// deliver handles one delivery to a whole consumer. Only its answer and the effects that were found count, because
// the kit cannot see the consumer's store. If a delivery did not finish, the consumer's own lease may keep the
// message in flight until the latest possible redelivery. If that one is refused, too, the message is lost.
func (m *moves) deliver(s KeyState) {
	rows := max(m.e.Rows, 0)
	if rows > 0 && s.effects+rows > 1 && !m.excuses(model.AtMostOneEffect) {
		return
	}
	s.effects = min(s.effects+rows, 2)
	if s.State == model.Absent {
		s = s.born(m.e)
	}
	s.byConsumer = true
	switch a := &m.e.Answer; {
	case a.Outcome != model.OK:
		m.deliverFailed(s)
	case a.DeliveryResult == model.ResultApplied:
		m.deliverFinished(s, s.State != model.Dead)
	case a.DeliveryResult == model.ResultDuplicate:
		m.deliverFinished(s, s.State != model.Absent || m.e.Rows >= 0)
	case a.DeliveryResult == model.ResultBuried:
		if s.State == model.Dead || s.State == model.Processing || m.contendedOrFaulty() || m.excuses(model.TypedAnswers) {
			m.next = append(m.next, m.finished(s, model.Dead))
		}
	default: // in flight
		if m.inFlight(s) {
			m.next = append(m.next, s.open(m.when))
		}
		// After a lost reply the consumer cannot know whether it has finished, so it asks for the message again.
		if m.e.Fault != 0 && s.State != model.Done && s.State != model.Dead && (s.effects > 0 || m.e.Rows < 0) {
			m.next = append(m.next, m.finished(s, model.Done))
		}
	}
}

// deliverFinished handles a message that was processed. A consumer with an idempotent effect may answer "applied"
// again without a new effect, even after the dedup window.
func (m *moves) deliverFinished(s KeyState, fits bool) {
	had := m.e.Rows < 0 || m.undoneByCrash() || s.effects > 0 || s.hadEffect || m.excuses(model.NoLostEffect)
	if !had || !fits && !m.excuses(model.TypedAnswers) {
		return
	}
	m.next = append(m.next, m.finished(s, model.Done))
	switch {
	case s.State == model.Done: // the dedup window may start again, or not
		m.next = append(m.next, s)
	case s.State == model.Absent && s.hadEffect && m.e.Rows <= 0: // a business key may know the effect, and no Prune removes that
		m.next = append(m.next, s.undelivered())
	}
}

// deliverFailed handles an error. It does not say what was done. Without a fault it is right only if the message
// may be in flight, or if this delivery made it a dead letter.
func (m *moves) deliverFailed(s KeyState) {
	if !m.noAnswer() && !m.inFlight(s) {
		if s.State == model.Processing {
			m.next = append(m.next, m.finished(s, model.Dead))
		}
		return
	}
	if m.e.Rows <= 0 {
		m.next = append(m.next, s.undelivered())
	}
	switch s.State {
	case model.Done, model.Dead:
		m.next = append(m.next, s)
		return
	}
	m.next = append(m.next, s.open(m.when), m.finished(s, model.Dead))
	if s.effects > 0 || m.e.Rows < 0 {
		m.next = append(m.next, m.finished(s, model.Done))
	}
}

// inFlight reports whether the message may be in flight.
func (m *moves) inFlight(s KeyState) bool {
	if m.contendedOrFaulty() || m.excuses(model.TypedAnswers) {
		return true
	}
	if s.State != model.Processing {
		return false
	}
	last := at(s.claimed.to).add(m.Redelivery)
	return m.passed(m.when, last) != yes || m.excuses(model.TakeoverAfterExpiry)
}

// contendedOrFaulty reports whether another delivery of the message ran at the same time, or a fault hit this one.
func (m *moves) contendedOrFaulty() bool { return m.e.Contended || m.e.Fault != 0 }

// open returns the record after an unfinished delivery. claimed covers all unfinished deliveries so far.
func (s KeyState) open(when span) KeyState {
	switch {
	case s.State == model.Processing:
		s.claimed = s.claimed.hull(when)
	case s.State == model.Absent:
		s.State, s.claimed, s.wasForgotten = model.Processing, when, false
	}
	return s
}

// finished returns the record of a message that was finished, by this delivery or by an earlier one whose answer
// was lost. If this delivery wrote the effect, it also finished the message.
func (m *moves) finished(s KeyState, state model.State) KeyState {
	when := m.when
	if s.State == model.Processing && m.e.Rows <= 0 {
		when = s.claimed.hull(when)
	}
	s.State, s.updated, s.claimed, s.wasForgotten = state, when, span{}, false
	return s
}

// undelivered returns the record as if a delivery without effect had never happened.
func (s KeyState) undelivered() KeyState {
	if s.State == model.Absent {
		return KeyState{Token: s.Token, wasForgotten: s.wasForgotten, hadEffect: s.hadEffect}
	}
	return s
}
