package spec

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// goneByItself says whether the record disappeared without a Prune, because the server removes it after some time
// or because an excused invariant allows it.
func (r *Rules) goneByItself(s KeyState, e *Event, now span) comparison {
	isJob := e.Kind == model.Prune && r.ExpiresLate
	if isJob && now == anytime {
		now.to = e.Before.Add(r.Window) // the cut-off is the only time that a clean-up job gets from its caller
	}
	switch {
	case s.State != model.Absent && r.Cap > 0 && e.Others >= r.Cap:
		return unclear
	case s.State == model.Processing && r.LeaseIsRecord && !s.byConsumer: // the lease inside a whole consumer is unknown
		over := r.passed(now, s.lease)
		switch {
		case over == yes && (s.Released || s.Claim == 0):
			return unclear // the store may keep the record, because attempts and reason are in it
		case over == yes && r.excuses(model.TakeoverAfterExpiry), over == no && r.excuses(model.NoEarlySteal):
			return unclear // a lease of the wrong length keeps the record for the wrong time
		}
		return over
	case s.State != model.Done && r.Retention == model.ByItself && r.purgeable(s, now.add(1-r.Window).widen(r.ClockError), now):
		return unclear
	case s.State != model.Done && isJob && r.purgeable(s, now, now): // it need not keep an expired claim for a window
		return unclear
	case s.State != model.Done:
		return min(r.windowEnded(s, now), unclear)
	case r.excuses(model.DoneStaysDone), r.excuses(model.RememberedInWindow) && (now.from > s.updated.to || e.Before > s.updated.to):
		return unclear
	case s.byConsumer && r.mayHaveForgotten(s, e):
		return unclear
	case r.Retention == model.ByItself:
		return r.expired(s, e, now)
	}
	return no
}

// expired says whether the TTL of a DONE record has removed it. A record that stays a little longer does no harm, and TTLs
// are rounded, jittered, swept, or renewed by a duplicate. So the record must be gone only one and a half windows after its
// last use, and only for a call that decides about a delivery: other calls may find an expired record that the server still holds.
func (r *Rules) expired(s KeyState, e *Event, now span) comparison {
	end := s.updated.add(r.Window).widen(r.ClockError)
	decides := e.Kind.Claims() || e.Kind == model.ApplyOnce || e.Kind == model.Deliver
	latest := r.latestExpiry(max(s.updated.to, s.seen))
	mayStay := r.ExpiresInPrune || r.excuses(model.ForgottenAfterWindow)
	if decides && r.passed(now, latest) == yes && !mayStay {
		return yes
	}
	return min(r.passed(now, end), unclear)
}

func (r *Rules) latestExpiry(used model.Instant) span {
	late := r.Window / 2
	if r.ExpiresLate {
		late = 2 * r.Window
	}
	return at(used).add(r.Window).add(late).widen(r.ClockError)
}

// afterDuplicate returns a record that a duplicate has met.
func (m *moves) afterDuplicate(s KeyState) KeyState {
	if s.State == model.Done && m.Retention == model.ByItself {
		s.seen = max(s.seen, m.when.to)
	}
	return s
}

// mayHaveForgotten reports whether the dedup window is over by the fastest clock of any worker, so that a consumer
// may have forgotten the message.
func (r *Rules) mayHaveForgotten(s KeyState, e *Event) bool {
	return e.Latest.Sub(s.updated.from) > r.Window-r.Precision
}

// stepOrForget steps from the record, from its absence, or from both.
func (m *moves) stepOrForget(s KeyState, gone comparison) {
	if gone != yes {
		m.step(s)
	}
	if gone != no {
		first := len(m.next)
		m.step(s.forgotten())
		// By the caller's clock the record is gone. But the store need not have removed it, and the next caller's
		// clock may be behind, so the record may be there again.
		byTime := m.Clock == model.CallerClock && (m.Retention == model.ByItself || m.LeaseIsRecord)
		if byTime && slices.ContainsFunc(m.next[first:], func(s KeyState) bool { return s.State == model.Absent }) {
			m.next = append(m.next, s)
		}
	}
	noticed := !m.e.Kind.Claims() && m.when != anytime && m.passed(m.when, s.lease) != no
	if gone != yes && noticed && m.attemptsSpent(s) {
		m.step(s.dead()) // the store may notice this without a Begin
	}
}
