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

// isInTransaction reports whether one of the effects was written in a transaction. The dedup record belongs in that transaction.
func (r repeat) isInTransaction() bool { return r.first.transaction || r.second.transaction }

// isPreventableByKey reports whether the provider honours idempotency keys. The same key would have prevented the repeat.
func (r repeat) isPreventableByKey() bool { return r.first.keyed || r.second.keyed || r.first.lacksKey }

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

// isUnavoidable reports whether a correct handler may make the second effect after the first.
func (m *message) isUnavoidable(first, second effect, lease time.Duration) bool {
	r := repeat{first, second}
	a, b := m.deliveries[first.of], m.deliveries[second.of]
	switch {
	case a != b && max(second.at, b.begun) >= m.forgotten:
		return true
	case r.isInTransaction() || r.isPreventableByKey():
		return false
	case a.isJob || b.isJob: // one worker may run a job several times, and its lease is not the handler's
		secondWasCutOff := b.begun < first.at && b.cutOff <= second.at
		return a.brokenBetween(first.at, second.at) || a.cutOff <= second.at || secondWasCutOff
	case b.afterAck:
		return false
	case a == b && (m.isOfHandler() || a.repeatsNoStatement(first.at, second.at)):
		return a.missedResponse(first.at, second.at)
	case a.brokenBetween(first.at, second.at):
		return true
	case a == b && !m.inLoop: // a single try cannot take the claim over from itself
		return false
	}
	return m.lostClaim(a, second.at, lease) || m.lostClaim(b, first.at, lease)
}

var httpRequest = regexp.MustCompile(`^[A-Z]+ (/|$)`)

// missedResponse reports whether the delivery lost a provider's response in this time. Otherwise it knew of its effect.
func (d *delivery) missedResponse(from, to time.Duration) bool {
	return slices.ContainsFunc(d.events, func(e model.DeliveryEvent) bool {
		if e.What != model.LostReply || e.At < from || e.At > to {
			return false
		}
		return e.Detail == "" || httpRequest.MatchString(e.Detail)
	})
}

// repeatsNoStatement reports whether a delivery sent statements before the first effect, and repeated none of them until the second.
// Otherwise its loop may have started the message over. That is like a redelivery, which cannot know of the first effect.
func (d *delivery) repeatsNoStatement(from, to time.Duration) bool {
	var earlier []string
	for _, e := range d.events {
		text, _, _ := strings.Cut(e.Detail, " → ")
		switch {
		case e.What != model.Statement || httpRequest.MatchString(text) || e.At > to:
			continue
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
	end := d.leaseEnd(lease)
	leaseExpired := !m.renews && d.returned > end && by > end
	return d.cutOff <= by || leaseExpired
}

// leaseEnd returns the earliest time at which the delivery's lease may be over. Many stores keep such instants in whole seconds, so
// a lease of several seconds can end a second early.
func (d *delivery) leaseEnd(lease time.Duration) time.Duration {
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
			if first.name != second.name || a.isJob || b.isJob {
				continue
			}
			if max(a.begun, b.begun) <= min(a.leaseEnd(l.Lease), b.leaseEnd(l.Lease)) {
				return true
			}
		}
	}
	return false
}
