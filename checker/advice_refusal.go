package checker

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// adviseOnRefusal says why a handler keeps returning an error.
func (m *message) adviseOnRefusal(l *model.DeliveryLog) advice {
	all := m.trails()
	if len(all) == 0 {
		return advice{}
	}
	first, last := all[0], all[len(all)-1]
	if unlock, found := unlockElsewhere(first); found {
		return shows("%s went over another connection than its lock.", unlock.quotedRequest()).so("Lock and unlock on one connection, or take a lock of the transaction.")
	}
	switch endless, isEndless := endlessKey(first, last); {
	case slices.ContainsFunc(all, func(t trail) bool { return t.acknowledged }):
		return shows("An earlier delivery was acknowledged.").so("Return nil for a message that is done. If your consumer acknowledges this error, return nil for it in the test.")
	case first.requests() != nil && last.requests() == nil && first.has(model.EffectPanics):
		return shows("Since the panic, the handler refuses the message without a request, so the cause is in its memory.").so("Release such state with defer.")
	case first.requests() != nil && last.requests() == nil:
		return shows("The handler refuses the message without a request, so the cause is in its process.")
	case isEndless:
		return shows("%s set a key without an expiry, which refuses each later delivery.", endless.quotedRequest()).so("Give the key its expiry in the command that sets it.")
	case m.disturbed && !l.Has(model.ServerCrashed):
		return shows("The kit waited for several leases of %v (scenarios.HandlerLease).", l.Lease)
	}
	return advice{}
}

// unlockElsewhere finds the release of an advisory lock by a session that does not hold it.
func unlockElsewhere(t trail) (ToldEvent, bool) {
	holder := 0
	for _, e := range t.requests() {
		switch text := strings.ToLower(e.request()); {
		case strings.Contains(text, "advisory_lock(") || strings.Contains(text, "get_lock("):
			holder = e.Connection
		case holder > 0 && e.Connection != holder && (strings.Contains(text, "advisory_unlock(") || strings.Contains(text, "release_lock(")) && t.isClean():
			return e, true
		}
	}
	return ToldEvent{}, false
}

// endlessKey finds the last change of the first delivery, if that is a key of Redis without an expiry which the last delivery cannot set.
func endlessKey(first, last trail) (ToldEvent, bool) {
	changes := first.changes(0, never)
	if changes == nil {
		return ToldEvent{}, false
	}
	set := changes[len(changes)-1]
	isEndless := set.verb() == "SETNX" || set.verb() == "SET" && set.names("NX") && !slices.ContainsFunc([]string{"EX", "PX", "EXAT", "PXAT"}, set.names)
	return set, isEndless && slices.ContainsFunc(last.requests(), func(e ToldEvent) bool { return e.request() == set.request() && e.foundNothing() })
}
