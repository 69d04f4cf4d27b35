package spec

import "github.com/effectonce/effectonce/model"

// prune removes an old DONE record. It leaves any other record alone, unless the store purges failed ones.
func (m *moves) prune(s KeyState) {
	// A clean-up job may lose a conflict with another call. Its next run makes up for that.
	lostConflict := m.failed() && !m.e.Alone && m.Retention == model.ByItself
	answered := m.e.Answer.Outcome == model.OK || lostConflict
	old := m.prunable(s, m.e)
	owed := old == yes && m.Retention == model.UntilPruned && !m.reachedLimit()
	if !owed || m.excuses(model.ForgottenAfterWindow) {
		m.move(answered, s)
	}
	if m.countedNone() {
		return
	}
	counted := m.e.Answer.Count > 0 || m.NoCount || m.SharedNamespace || m.noAnswer() // a Prune that removed a record must count it
	early := counted && s.State != model.Absent && m.excuses(model.PruneOnlyOldDone) ||
		s.State == model.Done && m.excuses(model.RememberedInWindow) && m.passed(s.claimed, at(m.e.Before)) != yes
	if old != no || early {
		m.move(answered, s.forgotten())
	}
}

// reachedLimit reports whether the Prune may have left old records behind, because it removed as many as it can.
func (m *moves) reachedLimit() bool {
	return m.PruneAtMost > 0 && (!m.countIsExact() || m.e.Answer.Count >= m.PruneAtMost)
}

// countIsExact reports whether the count says how many records were removed. After a fault it proves nothing: if the Prune
// was repeated, it counts only the last try.
func (m *moves) countIsExact() bool {
	return !m.NoCount && m.e.Alone && m.e.Fault == 0 && m.e.Answer.Outcome == model.OK
}

// countedNone reports whether the count is exact and says that nothing was removed.
func (m *moves) countedNone() bool {
	return m.countIsExact() && m.e.Answer.Count == 0 && !m.SharedNamespace && m.Retention == model.UntilPruned
}

// old says whether a DONE record is older than the cut-off of a Prune.
func (r *Rules) old(s KeyState, e *Event) comparison {
	return yes - r.passed(s.updated, at(e.Before).widen(r.ClockError))
}

// prunable says whether a Prune must remove the record (yes), may remove it (unclear), or must keep it (no).
func (r *Rules) prunable(s KeyState, e *Event) comparison {
	cutOff := at(e.Before).widen(r.ClockError)
	now := cutOff // a Prune gets no other time from its caller
	if r.Clock == model.ServerClock {
		now = now.hull(r.now(e))
	}
	switch {
	case s.State == model.Done:
		return r.old(s, e)
	case r.purgeable(s, cutOff, now), s.created != span{} && r.passed(s.created, cutOff) != yes:
		return unclear
	}
	return no
}

// purgeable reports whether [model.Contract.PurgesFailed] lets the store remove a record that failed before the cut-off. A claim
// whose lease still runs must stay, because a second worker would get the message.
func (r *Rules) purgeable(s KeyState, cutOff, now span) bool {
	switch {
	case !r.PurgesFailed || s.byConsumer:
		return false
	case s.State == model.Dead || s.Released:
		return r.passed(s.updated, cutOff) != yes
	}
	expires := !r.NoLease || s.Claim == 0
	return s.State == model.Processing && expires && r.passed(s.claimed, cutOff) != yes && r.passed(now, s.lease) != no
}

// StepOptional is Step for a Prune that has met the key before, because the record was created anew while the Prune
// ran. The Prune may remove an old record then, but need not.
func (r *Rules) StepOptional(dst []KeyState, s KeyState, e *Event) []KeyState {
	dst = append(dst, s)
	if r.prunable(s, e) != no {
		dst = append(dst, s.forgotten())
	}
	return dst
}
