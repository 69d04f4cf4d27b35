package model

import (
	"fmt"
	"slices"
	"time"
)

// HarmlessCall is a risky call that did no harm when the kit made it without a race. An accepted risk does not excuse such a call,
// because the excuse would hide a race that leaves the same record. A call that is not listed keeps its excuse.
//
//   - A late completion is harmless if it writes DONE or returns an error, and does not read the record in a request of its own.
//   - A release by key is harmless if it leaves DONE alone, on the same condition.
//   - A takeover by Begin is harmless if it writes only once, so that the record is never absent.
type HarmlessCall struct {
	Kind  Kind
	Finds Found
	// LateBy is how long after the end of its lease a completion has found its expired claim. Later, the record may be gone.
	LateBy time.Duration
	_      struct{}
}

// Found is the record that a [HarmlessCall] finds.
type Found string

// The records. An expired or released claim is the caller's own, except for a takeover.
const (
	FoundNothing   Found = "nothing"
	FoundExpired   Found = "expired"
	FoundReleased  Found = "released"
	FoundSuccessor Found = "successor"
	FoundDone      Found = "done"
)

func (c HarmlessCall) validate() error {
	records := []Found{FoundNothing, FoundExpired, FoundReleased, FoundSuccessor, FoundDone}
	switch {
	case !c.Kind.Known():
		return fmt.Errorf("unknown kind %q", c.Kind)
	case !slices.Contains(records, c.Finds):
		return fmt.Errorf("the record %q is not one of %v", c.Finds, records)
	case c.LateBy < 0:
		return fmt.Errorf("late by %v, which is negative", c.LateBy)
	}
	return nil
}

// conduct has the harmless calls of a history, and its events.
type conduct struct {
	harmless []HarmlessCall
	events   []Event
}

func (h *History) setConduct(events []Event) {
	if len(h.Harmless) == 0 {
		return
	}
	shared := &conduct{h.Harmless, events}
	for i := range events {
		events[i].conduct = shared
	}
}

func (c *conduct) find(kind Kind, finds Found) (HarmlessCall, bool) {
	if c == nil {
		return HarmlessCall{}, false
	}
	at := slices.IndexFunc(c.harmless, func(call HarmlessCall) bool { return call.Kind == kind && call.Finds == finds })
	if at < 0 {
		return HarmlessCall{}, false
	}
	return c.harmless[at], true
}

func (c *conduct) isHarmless(kind Kind, finds Found) bool {
	_, is := c.find(kind, finds)
	return is
}

// sparesRecord reports whether a release by key is known to leave this record alone.
func (m *moves) sparesRecord(s KeyState) bool {
	return s.State == Done && m.e.conduct.isHarmless(Release, FoundDone)
}

// mayDropCompletion reports whether a late completion may return nil and leave this record as it is.
func (m *moves) mayDropCompletion(s KeyState) bool {
	finds, isClear := m.foundByLateCompletion(s)
	if !isClear || !m.e.conduct.isHarmless(m.e.Kind, finds) || m.e.followsFault() {
		return true
	}
	return !m.e.conduct.isHarmless(m.e.Kind, FoundNothing) && m.mayBeGoneUnseen(s)
}

// foundByLateCompletion is not clear for a record that the kit does not observe. DONE is one, because no completion can lose it.
func (m *moves) foundByLateCompletion(s KeyState) (finds Found, isClear bool) {
	switch {
	case s.State == Absent:
		return FoundNothing, true
	case s.State != Processing, s.Payload != m.e.Payload:
		return "", false
	case s.Claim != m.e.held.Grants:
		return FoundSuccessor, !s.Released && s.Claim != 0
	case s.Released:
		return FoundReleased, true
	}
	return FoundExpired, m.passed(m.when, s.lease) == yes
}

// mayBeGoneUnseen reports whether the store may have removed a claim that the model still has. If the store counts no attempts,
// no answer tells an expired claim from an absent one.
func (m *moves) mayBeGoneUnseen(s KeyState) bool {
	if m.e.followsRemoval() {
		return true
	}
	switch {
	case s.Claim != m.e.held.Grants:
		return !m.live(s)
	case s.Released:
		return m.leaseIsOver() != no
	}
	observed, _ := m.e.conduct.find(m.e.Kind, FoundExpired)
	keptFor := min(observed.LateBy, m.e.held.Lease) // the record's TTL may be a multiple of the lease
	return m.passed(m.when, s.lease.add(keptFor)) != no
}

// followsFault reports whether a fault has hit this call, or another one on the message since the caller's claim. A broken call
// can leave a record that no undisturbed call does.
func (e *Event) followsFault() bool {
	return e.anySinceClaim(func(other *Event) bool { return other.Fault != 0 })
}

// followsRemoval reports whether a Prune may have removed the claim, or a takeover that deletes the record and inserts a new one.
func (e *Event) followsRemoval() bool {
	return e.anySinceClaim(func(other *Event) bool {
		if other.Kind == Prune {
			return true
		}
		overlaps := e.Call < other.end()
		return other.Kind.Claims() && overlaps && !e.conduct.isHarmless(other.Kind, FoundExpired)
	})
}

// anySinceClaim looks at the calls that can have changed the record between the caller's claim and the end of this call.
func (e *Event) anySinceClaim(is func(*Event) bool) bool {
	for i := range e.conduct.events {
		other := &e.conduct.events[i]
		if other.Call > e.end() {
			break
		}
		concernsRecord := other.Key == e.Key || other.Kind == Prune
		if concernsRecord && other.end() > e.held.Return && is(other) {
			return true
		}
	}
	return false
}
