package checker

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file says when a repeated effect is forgiven: only for a cause that the log shows.

// repeat is an effect that happened again.
type repeat struct{ first, second effect }

// repeats returns the repeated effects that the handler could have prevented, and counts the others.
func (m *message) repeats(lease time.Duration) (wrong []repeat, unavoidable int) {
	byName := map[string][]effect{}
	for _, second := range m.effects {
		earlier := byName[second.name]
		byName[second.name] = append(earlier, second)
		known := slices.IndexFunc(earlier, func(first effect) bool { return !m.isUnavoidable(first, second, lease) })
		if known >= 0 {
			wrong = append(wrong, repeat{earlier[known], second})
		} else if len(earlier) > 0 {
			unavoidable++
		}
	}
	return wrong, unavoidable
}

// isUnavoidable reports whether a right handler may make the second effect after the first.
func (m *message) isUnavoidable(first, second effect, lease time.Duration) bool {
	a, b := m.deliveries[first.of], m.deliveries[second.of]
	switch {
	case a != b && max(second.at, b.begun) >= m.forgotten:
		return true
	case first.transaction || second.transaction: // the dedup record belongs in that transaction
		return false
	case first.keyed || second.keyed || first.lacksKey: // the same key would have prevented it
		return false
	case a.isJob || b.isJob: // one worker may run a job several times, and its lease is not the handler's
		return a.brokenBetween(first.at, second.at) || a.cutOff <= second.at || b.begun < first.at && b.cutOff <= second.at
	case b.afterAck:
		return false
	case a == b && (m.ofLoop == nil && !m.inLoop || a.goesStraightOn(first.at, second.at)):
		return a.missedResponse(first.at, second.at)
	}
	return a.brokenBetween(first.at, second.at) || (a != b || m.inLoop) && (m.lostClaim(a, second.at, lease) || m.lostClaim(b, first.at, lease))
}

var httpRequest = regexp.MustCompile(`^[A-Z]+ (/|$)`)

// missedResponse reports whether the delivery lost a provider's response in this time. Otherwise it knew of its effect.
func (d *delivery) missedResponse(from, to time.Duration) bool {
	return slices.ContainsFunc(d.events, func(e model.DeliveryEvent) bool {
		return e.What == model.LostReply && (e.Detail == "" || httpRequest.MatchString(e.Detail)) && from <= e.At && e.At <= to
	})
}

// goesStraightOn reports whether a delivery repeated none of its earlier statements between two effects. A loop that begins the
// message again stands in for the broker, and cannot know of the first effect.
func (d *delivery) goesStraightOn(from, to time.Duration) bool {
	var earlier []string
	for _, e := range d.events {
		text, _, _ := strings.Cut(e.Detail, " → ")
		switch {
		case e.What != model.Statement || httpRequest.MatchString(text) || e.At > to:
		case e.At < from:
			earlier = append(earlier, text)
		case slices.Contains(earlier, text):
			return false
		}
	}
	return len(earlier) > 0
}

// lostClaim reports whether a delivery had lost its claim by some time while it was at work, so that another worker was allowed
// to take over.
func (m *message) lostClaim(d *delivery, by, lease time.Duration) bool {
	end := d.ends(lease)
	return d.cutOff <= by || !m.renews && d.returned > end && by > end
}

// ends returns when the lease of a delivery may be over. Many stores keep such instants in whole seconds, so a lease of several
// seconds can end a second early.
func (d *delivery) ends(lease time.Duration) time.Duration {
	early := lease / 20
	if lease > time.Second {
		early += time.Second
	}
	return d.begun + d.delay + max(lease-early, (lease-time.Second)/2)
}

// ExcusedByDelay reports whether a repeated effect was excused only because the machine or the handler was slow: its deliveries
// took longer than their leases, and they took up to this delay longer than the plan asked for.
func ExcusedByDelay(l *model.DeliveryLog, delay time.Duration) bool {
	for _, m := range messagesOf(l) {
		before, _ := m.repeats(l.Lease)
		for _, d := range m.deliveries {
			d.delay = delay
		}
		if wrong, _ := m.repeats(l.Lease); len(wrong) > len(before) {
			return true
		}
	}
	return false
}

// isOnlySlow reports whether the one excuse for a repeat is that the work outlasted the lease. The kit held nothing, and both
// deliveries began within the lease, so the log cannot tell a takeover from a missing claim.
func (m *message) isOnlySlow(l *model.DeliveryLog) bool {
	if m.facts.hasFault || m.facts.has(model.TimePasses) || m.facts.has(model.MayRepeat) {
		return false
	}
	for k, second := range m.effects {
		for _, first := range m.effects[:k] {
			a, b := m.deliveries[first.of], m.deliveries[second.of]
			if first.name == second.name && !a.isJob && !b.isJob && max(a.begun, b.begun) <= min(a.ends(l.Lease), b.ends(l.Lease)) {
				return true
			}
		}
	}
	return false
}
