package spec

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// harmlessCalls is shared by all events of a history. It has the events, because a fault or a race cancels what the list says.
type harmlessCalls struct {
	calls  []history.HarmlessCall
	events []Event
}

func setHarmlessCalls(h *history.History, events []Event) {
	if len(h.Harmless) == 0 {
		return
	}
	shared := &harmlessCalls{h.Harmless, events}
	for i := range events {
		events[i].harmless = shared
	}
}

// isHarmless reports whether a call of this event's kind does no harm to such a record.
func (e *Event) isHarmless(finds history.Found) bool {
	return e.harmless != nil && slices.Contains(e.harmless.calls, history.HarmlessCall{Kind: e.Kind, Finds: finds})
}

// mayDropCompletion reports whether a late completion may return nil and leave this record as it is.
func (m *moves) mayDropCompletion(s KeyState) bool {
	finds, ok := m.foundByLateCompletion(s)
	if !ok || !m.e.isHarmless(finds) || m.e.followsFault() {
		return true
	}
	// A janitor, a sweep or a takeover may remove an expired claim at any time, and no answer shows that.
	mayFindNothing := !m.e.FoundRecord
	return mayFindNothing && !m.e.isHarmless(history.FoundNothing)
}

// foundByLateCompletion classifies the record that a late completion finds. ok is false if the kit does not observe completions on
// such a record. That includes DONE, because no completion can lose it.
func (m *moves) foundByLateCompletion(s KeyState) (finds history.Found, ok bool) {
	switch {
	case s.State == model.Absent:
		return history.FoundNothing, true
	case s.State != model.Processing, s.Payload != m.e.Payload:
		return "", false
	case s.Claim != m.e.held.Grants:
		return history.FoundSuccessor, !s.Released && s.Claim != 0
	case s.Released:
		return history.FoundReleased, true
	}
	return history.FoundExpired, m.passed(m.when, s.lease) == yes
}

// followsFault reports whether a fault has hit this call, or another one on the message since the caller's claim. A broken call
// can leave a record that no undisturbed call does.
func (e *Event) followsFault() bool {
	return e.anySince(e.held.Return, func(other *Event) bool { return other.Fault != 0 })
}

// sparesDone reports whether a release by key is known to leave DONE alone. That is unknown if a completion overlaps the release,
// because it may come between the release's check and its write. An in-memory store does not show whether those are one step.
func (e *Event) sparesDone() bool {
	if e.harmless == nil || !slices.Contains(e.harmless.calls, history.HarmlessCall{Kind: model.Release, Finds: history.FoundDone}) {
		return false
	}
	return !e.anySince(e.Call, func(other *Event) bool { return other.Kind.Completes() })
}

// anySince reports whether a matching call on the message was open at some time between moment and the end of this call.
func (e *Event) anySince(moment int64, matches func(*Event) bool) bool {
	for i := range e.harmless.events {
		other := &e.harmless.events[i]
		if other.Call > e.end() {
			break
		}
		concernsRecord := other.Key == e.Key || other.Kind == model.Prune
		if concernsRecord && other.end() > moment && matches(other) {
			return true
		}
	}
	return false
}
