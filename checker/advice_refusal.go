package checker

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// adviseOnRefusal says why a handler keeps returning an error.
func (m *message) adviseOnRefusal(l *model.DeliveryLog) advice {
	traces := m.traces()
	if len(traces) == 0 {
		return advice{}
	}
	first, last := traces[0], traces[len(traces)-1]
	if unlock, found := unlockElsewhere(first); found {
		return shows("%s went over another connection than its lock.", unlock.quotedRequest()).
			so("Lock and unlock on one connection, or take a lock of the transaction.")
	}
	endless, isEndless := endlessKey(first, last)
	switch {
	case slices.ContainsFunc(traces, func(t trace) bool { return t.acknowledged }):
		return shows("An earlier delivery was acknowledged.").
			so("Return nil for a message that is done. If your consumer acknowledges this error, return nil for it in the test.")
	case first.requests() != nil && last.requests() == nil && first.has(model.EffectPanics):
		return shows("Since the panic, the handler refuses the message without a request, so the cause is in its memory.").
			so("Release such state with defer.")
	case first.requests() != nil && last.requests() == nil:
		return shows("The handler refuses the message without a request, so the cause is in its process.")
	case isEndless:
		return shows("%s set a key without an expiry, which refuses each later delivery.", endless.quotedRequest()).
			so("Give the key its expiry in the command that sets it.")
	case m.disturbed && !l.Has(model.ServerCrashed):
		return shows("The kit waited for several leases of %v (scenarios.HandlerLease).", l.Lease)
	}
	return advice{}
}

// unlockElsewhere finds the release of an advisory lock by a session that does not hold it.
func unlockElsewhere(t trace) (ToldEvent, bool) {
	holder := 0
	for _, e := range t.requests() {
		text := strings.ToLower(e.request())
		switch {
		case strings.Contains(text, "advisory_lock(") || strings.Contains(text, "get_lock("):
			holder = e.Connection
		case strings.Contains(text, "advisory_unlock(") || strings.Contains(text, "release_lock("):
			if holder > 0 && e.Connection != holder && t.isClean() {
				return e, true
			}
		}
	}
	return ToldEvent{}, false
}

// endlessKey returns the last change of the first delivery. It reports whether that change set a Redis key without an expiry, and
// the last delivery failed to set the same key.
func endlessKey(first, last trace) (ToldEvent, bool) {
	changes := first.changes(0, never)
	if changes == nil {
		return ToldEvent{}, false
	}
	set := changes[len(changes)-1]
	isRefused := func(e ToldEvent) bool { return e.hasSameRequest(set) && e.foundNothing() }
	return set, set.locksWithoutExpiry() && slices.ContainsFunc(last.requests(), isRefused)
}

func (e *ToldEvent) locksWithoutExpiry() bool {
	if e.verb() == "SETNX" {
		return true
	}
	return e.verb() == "SET" && e.hasWord("NX") && !e.hasAnyWord("EX", "PX", "EXAT", "PXAT")
}
