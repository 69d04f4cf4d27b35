package spec

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// Possible is the set of states that a record may be in. It has several states while outcomes are unknown. If it is
// empty, the contract forbids the history.
type Possible []KeyState

// Fresh returns the set for a key without any call so far.
func Fresh() Possible { return Possible{{}} }

// Next returns the states that are possible after an operation. It does not change p.
func (p Possible) Next(r *Rules, e *Event) Possible {
	return p.NextInto(nil, r, e)
}

// NextInto is Next with a buffer for the result. The buffer must not overlap p.
func (p Possible) NextInto(buffer Possible, r *Rules, e *Event) Possible {
	buffer = buffer[:0]
	for i := range p {
		buffer = r.Step(buffer, p[i], e)
	}
	return buffer.distinct()
}

// fewStates is the number of states up to which each is kept by itself. A consumer that keeps failing adds new
// instants at each delivery, so the number of states would explode.
const fewStates = 64

// distinct removes repeated states, in place.
func (p Possible) distinct() Possible {
	switch {
	case len(p) < 2:
		return p
	case len(p) > fewStates:
		return p.merged()
	}
	kept := p[:1]
	for _, s := range p[1:] {
		if !slices.Contains(kept, s) {
			kept = append(kept, s)
		}
	}
	return kept
}

// merged is distinct for many states. States of a whole consumer that differ only in their instants become one
// state whose spans cover them all. That state allows everything that any of them allowed.
func (p Possible) merged() Possible {
	kept, at := p[:0], make(map[KeyState]int, fewStates)
	for _, s := range p {
		like := s
		if s.byConsumer {
			like.claimed, like.updated, like.Born, like.bornEnd = s.claimed.known(), s.updated.known(), 0, 0
		}
		i, known := at[like]
		if !known {
			at[like] = len(kept)
			kept = append(kept, s)
			continue
		}
		if s.byConsumer {
			kept[i].claimed, kept[i].updated = kept[i].claimed.hull(s.claimed), kept[i].updated.hull(s.updated)
			if s.Born < kept[i].Born {
				kept[i].Born, kept[i].bornEnd = s.Born, s.bornEnd
			}
		}
	}
	return kept
}

// known returns the same span for every span but the zero one.
func (s span) known() span {
	if s == (span{}) {
		return s
	}
	return span{1, 1}
}

// Equal reports whether both sets have the same states.
func (p Possible) Equal(q Possible) bool {
	if len(p) != len(q) {
		return false
	}
	for _, s := range p {
		if !slices.Contains(q, s) {
			return false
		}
	}
	return true
}

// AnyAbsent reports whether the record may be absent.
func (p Possible) AnyAbsent() bool {
	return slices.ContainsFunc(p, func(s KeyState) bool { return s.State == model.Absent })
}

// AllAbsent reports whether the record is certainly absent.
func (p Possible) AllAbsent() bool {
	return !slices.ContainsFunc(p, func(s KeyState) bool { return s.State != model.Absent })
}

// Remain reports whether the record certainly exists and only a call can remove it, not time.
func (p Possible) Remain(r *Rules, e *Event) bool {
	return !slices.ContainsFunc(p, func(s KeyState) bool { return s.State == model.Absent || r.goneByItself(s, e, r.now(e)) != no })
}

// NextOptional is Next with [Rules.StepOptional].
func (p Possible) NextOptional(r *Rules, e *Event) Possible {
	var next Possible
	for _, s := range p {
		next = r.StepOptional(next, s, e)
	}
	return next.distinct()
}
