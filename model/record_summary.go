package model

import (
	"fmt"
	"time"
)

// Summary is [KeyState.Describe] for a sentence. It rounds the times, and leaves out the fields that the store lacks.
func (s KeyState) Summary(h *History) string {
	switch {
	case s.State == Processing && !s.byConsumer:
		return s.summarizeClaim(h)
	case s.State == Done:
		return s.describeDone(s.updated.describeRoughly(h))
	}
	return s.Describe(h)
}

func (s KeyState) summarizeClaim(h *History) string {
	c := h.Contract.WithDefaults()
	attempts := ""
	if !c.NoAttempts {
		attempts = fmt.Sprintf(", attempts %d", s.Attempts)
	}
	if s.Claim == 0 {
		return "PROCESSING, replayed" + attempts + ", claimable at once"
	}
	text := fmt.Sprintf("PROCESSING, claimed by #%d%s", s.Claim, attempts)
	isFree := s.Released && c.ReleasesAtOnce
	if !c.NoLease && !isFree {
		text += ", lease until " + s.lease.describeRoughly(h)
	}
	if s.Released {
		text += ", released"
	}
	return text
}

// describeRoughly is describe for a sentence. The ends of a short span come from the error of the clock, so they mean nothing.
func (s span) describeRoughly(h *History) string {
	isShort := s.from != s.to && s.to.Sub(s.from) <= 4*DefaultClockError
	if isShort {
		middle := s.from.Add(s.to.Sub(s.from) / 2)
		return "about " + h.Offset(h.rounded(middle)).String()
	}
	return span{h.rounded(s.from), h.rounded(s.to)}.describe(h)
}

// rounded keeps the milliseconds of a short plan, and the tenths of a second of a long one. On the caller's clock the plan has
// chosen each instant, so it stays.
func (h *History) rounded(i Instant) Instant {
	isOpenEnd := i == firstInstant || i == lastInstant
	if h.Contract.Clock != ServerClock || i == NoInstant || isOpenEnd {
		return i
	}
	offset := h.Offset(i)
	if offset.Abs() < 10*time.Second {
		return h.Epoch.Add(offset.Round(time.Millisecond))
	}
	return h.Epoch.Add(offset.Round(100 * time.Millisecond))
}
