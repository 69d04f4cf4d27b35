package spec

import "github.com/effectonce/effectonce/model"

// passed says whether now has reached end. Multiples of the precision are compared exactly, so the end of a lease
// is tested to the instant. For other instants that are closer than the precision the result is unclear.
func (r *Rules) passed(now, end span) comparison {
	switch {
	case now.from >= end.to && r.distinguishable(now.from, end.to):
		return yes
	case end.from > now.to && r.distinguishable(end.from, now.to):
		return no
	}
	return unclear
}

// distinguishable says whether two instants keep their order after the store rounded them. Rounding never swaps
// instants and leaves multiples of the precision alone.
func (r *Rules) distinguishable(later, earlier model.Instant) bool {
	p := model.Instant(r.Precision)
	return p <= 1 || later%p == 0 && earlier%p == 0 || later.Sub(earlier) >= r.Precision
}

// near says whether the store returned the expected instant. An exact store must return exactly it; otherwise one
// unit of precision and the clock error are allowed.
func (r *Rules) near(got model.Instant, want span) bool {
	slack := r.Precision
	if slack == model.DefaultPrecision {
		slack = 0
	}
	want = want.widen(slack).widen(r.ClockError)
	return got >= want.from && got <= want.to
}

// near is [Rules.near] for an instant in the answer of this call. A store with a TTL may compute it from the TTL and from
// its own clock before or after the call, so the instant may be off by the length of the call.
func (m *moves) near(got model.Instant, want span) bool {
	if m.Clock == model.ServerClock && m.e.ReturnedAt > m.e.CalledAt {
		want = want.widen(m.e.ReturnedAt.Sub(m.e.CalledAt))
	}
	return m.Rules.near(got, want)
}

// nearLease is near for the end of a lease. If a claim never expires, any value is right.
func (m *moves) nearLease(got model.Instant, want span) bool { return m.NoLease || m.near(got, want) }

// now returns when an operation took effect, by the clock that decides.
func (r *Rules) now(e *Event) span {
	if r.Clock == model.CallerClock {
		if e.Now == model.NoInstant { // the call has no now, or a zero one, which a store may treat as it likes
			return anytime
		}
		return at(e.Now)
	}
	end := e.ReturnedAt
	if end == model.NoInstant || !e.Known() && (e.Closed == 0 || e.Closed > e.Return) {
		end = model.LastInstant // the call may still take effect
		if e.OverAt != model.NoInstant {
			end = max(e.OverAt, e.CalledAt)
		}
	}
	return span{e.CalledAt, end}
}

// boundUnknownEnds limits when an earlier call of unknown outcome took effect: before the first later operation
// with a known end. Without this bound a lost claim could block its message for ever under a server's clock, and no
// rule would notice.
func (r *Rules) boundUnknownEnds(s KeyState, now span) KeyState {
	if r.Clock == model.CallerClock || now.to == model.LastInstant {
		return s
	}
	if s.claimed.to == model.LastInstant {
		if s.lease.to == model.LastInstant && s.lease.from != model.FirstInstant {
			s.lease.to = now.to.Add(s.lease.from.Sub(s.claimed.from)).Add(2 * r.ClockError)
		}
		s.claimed.to = max(now.to, s.claimed.from)
	}
	if s.updated.to == model.LastInstant {
		s.updated.to = max(now.to, s.updated.from)
	}
	return s
}

// leaseEnd returns when a lease that starts now ends.
func (r *Rules) leaseEnd(e *Event, now span) span {
	if e.Lease <= 0 || e.Lease < r.MinLease || now == anytime {
		return anytime // a store that accepts such a lease may choose its end
	}
	return now.add(e.Lease).widen(r.ClockError)
}

// visibleFrom returns when a released claim can be claimed again: at visibleAt, or at once if that is in the past or the
// store has no delay. A store with a clock of its own may count the delay from any instant of the call.
func (r *Rules) visibleFrom(e *Event, now span) span {
	if r.ReleasesAtOnce {
		return span{model.FirstInstant, now.to}
	}
	visible := at(e.VisibleAt).widen(r.ClockError)
	if r.Clock == model.ServerClock && e.Now != model.NoInstant && e.VisibleAt > e.Now {
		visible.to = max(visible.to, now.add(e.VisibleAt.Sub(e.Now)).widen(r.ClockError).to)
	}
	if r.passed(now, visible) == no {
		return visible
	}
	return span{model.FirstInstant, max(visible.to, now.to)}
}
