package messagelog

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says when a repeated effect is forgiven: only for a cause that the log shows.

// Repeat is an effect that happened again.
type Repeat struct{ First, Second Effect }

// IsInTransaction reports whether one of the effects was written in a transaction. The dedup record belongs in that transaction.
func (r Repeat) IsInTransaction() bool { return r.First.Transaction || r.Second.Transaction }

// IsPreventableByKey reports whether the provider honours idempotency keys. The same key would have prevented the repeat.
func (r Repeat) IsPreventableByKey() bool { return r.First.Keyed || r.Second.Keyed || r.First.LacksKey }

// Repeats returns the repeated effects that the handler could have prevented, and counts the others. It leaves out the pairs
// that the test accepts.
func (m *Message) Repeats(lease time.Duration) (wrong []Repeat, unavoidable int) {
	byName := map[string][]Effect{}
	for _, second := range m.Effects {
		earlier := byName[second.Name]
		byName[second.Name] = append(earlier, second)
		known := slices.IndexFunc(earlier, func(first Effect) bool { return m.isWrong(Repeat{first, second}, lease) })
		isAccepted := slices.ContainsFunc(m.AcceptedPairs, func(r Repeat) bool { return r.Second == second })
		if known >= 0 {
			wrong = append(wrong, Repeat{earlier[known], second})
		} else if len(earlier) > 0 && !isAccepted {
			unavoidable++
		}
	}
	return wrong, unavoidable
}

// WrongPairs returns each pair of effects that has no excuse. [Message.Repeats] has only the first pair of each repeat.
func (m *Message) WrongPairs(lease time.Duration) (wrong []Repeat) {
	for k, second := range m.Effects {
		for _, first := range m.Effects[:k] {
			if first.Name == second.Name && m.isWrong(Repeat{first, second}, lease) {
				wrong = append(wrong, Repeat{first, second})
			}
		}
	}
	return wrong
}

func (m *Message) isWrong(r Repeat, lease time.Duration) bool {
	return !m.isUnavoidable(r.First, r.Second, lease) && !slices.Contains(m.AcceptedPairs, r)
}

// isUnavoidable reports whether a correct handler may make the second effect after the first.
func (m *Message) isUnavoidable(first, second Effect, lease time.Duration) bool {
	return m.isUnavoidableIf(m.Deliveries[second.Of].afterAck, Repeat{first, second}, lease)
}

// IsWrongOnlyAfterAck reports whether a repeat would be unavoidable if no delivery had acknowledged the message before it.
func (m *Message) IsWrongOnlyAfterAck(r Repeat, lease time.Duration) bool {
	const afterAck = false
	return m.isUnavoidableIf(afterAck, r, lease)
}

func (m *Message) isUnavoidableIf(afterAck bool, r Repeat, lease time.Duration) bool {
	first, second := r.First, r.Second
	a, b := m.Deliveries[first.Of], m.Deliveries[second.Of]
	switch {
	case a != b && max(second.At, b.Begun) >= m.Forgotten:
		return true
	case r.IsInTransaction() || r.IsPreventableByKey():
		return false
	case a.IsJob || b.IsJob: // one worker may run a job several times, and its lease is not the handler's
		secondWasCutOff := b.Begun < first.At && b.CutOff <= second.At
		markWasHeld := a != b && a.wasHeldAtMark(first.At, second.At)
		return a.brokenBetween(first.At, second.At) || a.CutOff <= second.At || secondWasCutOff || markWasHeld
	case m.Facts.Has(deliverylog.OfMiddleware):
		return m.couldNotSave(r, lease)
	case afterAck:
		return false
	case a == b && (m.IsOfHandler() || a.RepeatsNoStatement(first.At, second.At)):
		return a.missedResponse(first.At, second.At)
	case a.brokenBetween(first.At, second.At):
		return true
	case a == b && !m.InLoop: // a single try cannot take the claim over from itself
		return false
	}
	return m.LostClaim(a, second.At, lease) || m.LostClaim(b, first.At, lease)
}

// wasHeldAtMark reports whether time has passed between the effect of a job and its next request, all within this time. The kit holds
// the requests of jobs while it ages their claims, so that hold has outlasted the lease.
func (d *Delivery) wasHeldAtMark(from, to time.Duration) bool {
	return slices.ContainsFunc(d.agedAfterEffect, func(aged time.Duration) bool {
		followsPause := func(e deliverylog.Event) bool { return e.What == deliverylog.Statement && aged <= e.At && e.At <= to }
		return from <= aged && slices.ContainsFunc(d.Events, followsPause)
	})
}

var HTTPRequest = regexp.MustCompile(`^[A-Z]+ (/|$)`)

// IsOfProvider takes the detail of a broken request, and reports whether that went to another system than the store.
func IsOfProvider(detail string) bool {
	return detail == deliverylog.ProviderUnavailable || detail == deliverylog.ResponseOfEffect || HTTPRequest.MatchString(detail)
}

// missedResponse reports whether the delivery lost a provider's response in this time. Otherwise it knew of its effect.
func (d *Delivery) missedResponse(from, to time.Duration) bool {
	return slices.ContainsFunc(d.Events, func(e deliverylog.Event) bool {
		if e.What != deliverylog.LostReply || e.At < from || e.At > to {
			return false
		}
		return e.Detail == "" || IsOfProvider(e.Detail)
	})
}

// RepeatsNoStatement reports whether a delivery sent statements before the first effect, and repeated none of them until the second.
// Otherwise its loop may have started the message over. That is like a redelivery, which cannot know of the first effect.
func (d *Delivery) RepeatsNoStatement(from, to time.Duration) bool {
	var earlier []string
	for _, e := range d.Events {
		text, _, _ := strings.Cut(e.Detail, " → ")
		switch {
		case e.What != deliverylog.Statement || HTTPRequest.MatchString(text) || e.At > to:
			continue
		case e.At < from:
			earlier = append(earlier, text)
		case slices.Contains(earlier, text):
			return false
		}
	}
	return len(earlier) > 0
}

// LostClaim reports whether a delivery had lost its claim by some time while it was at work, so that another worker was allowed
// to take over.
func (m *Message) LostClaim(d *Delivery, by, lease time.Duration) bool {
	end := d.LeaseEnd(lease)
	leaseExpired := !m.Renews && d.Returned > end && by > end
	return d.CutOff <= by || leaseExpired
}

// LeaseEnd returns the earliest time at which the delivery's lease may be over. Many stores keep such instants in whole seconds, so
// a lease of several seconds can end a second early.
func (d *Delivery) LeaseEnd(lease time.Duration) time.Duration {
	early := lease / 20
	if lease > time.Second {
		early += time.Second
	}
	return d.Begun + d.delay + max(lease-early, (lease-time.Second)/2)
}

// ExcusedByDelay reports whether a repeat would count if each delivery had been faster by this delay.
func ExcusedByDelay(l *deliverylog.Log, delay time.Duration) bool {
	for _, m := range Read(l) {
		before, _ := m.Repeats(l.Lease)
		for _, d := range m.Deliveries {
			d.delay = delay
		}
		if wrong, _ := m.Repeats(l.Lease); len(wrong) > len(before) {
			return true
		}
	}
	return false
}

// IsOnlySlow reports whether the one excuse for a repeat is that the work outlasted the lease. The kit held nothing, and both
// deliveries began within the lease, so the log cannot tell a takeover from a missing claim.
func (m *Message) IsOnlySlow(l *deliverylog.Log) bool {
	if m.Facts.hasFault || m.Facts.Has(deliverylog.TimePasses) || m.Facts.Has(deliverylog.MayRepeat) {
		return false
	}
	for k, second := range m.Effects {
		for _, first := range m.Effects[:k] {
			a, b := m.Deliveries[first.Of], m.Deliveries[second.Of]
			if first.Name != second.Name || a.IsJob || b.IsJob {
				continue
			}
			if max(a.Begun, b.Begun) <= min(a.LeaseEnd(l.Lease), b.LeaseEnd(l.Lease)) {
				return true
			}
		}
	}
	return false
}
