package spec

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Summary is [KeyState.Describe] for a sentence. It rounds the times, and leaves out the fields that the store lacks.
func (s KeyState) Summary(h *history.History) string {
	switch {
	case s.State == model.Processing && !s.byConsumer:
		return s.summarizeClaim(h)
	case s.State == model.Done:
		return s.describeDone(s.updated.describeRoughly(h))
	}
	return s.Describe(h)
}

func (s KeyState) summarizeClaim(h *history.History) string {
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
func (s span) describeRoughly(h *history.History) string {
	isShort := s.from != s.to && s.to.Sub(s.from) <= 4*model.DefaultClockError
	if isShort {
		middle := s.from.Add(s.to.Sub(s.from) / 2)
		return "about " + h.Offset(rounded(h, middle)).String()
	}
	return span{rounded(h, s.from), rounded(h, s.to)}.describe(h)
}

// rounded keeps the milliseconds of a short plan, and the tenths of a second of a long one. On the caller's clock the plan has
// chosen each instant, so it stays.
func rounded(h *history.History, i model.Instant) model.Instant {
	isOpenEnd := i == model.FirstInstant || i == model.LastInstant
	if h.Contract.Clock != model.ServerClock || i == model.NoInstant || isOpenEnd {
		return i
	}
	offset := h.Offset(i)
	if offset.Abs() < 10*time.Second {
		return h.Epoch.Add(offset.Round(time.Millisecond))
	}
	return h.Epoch.Add(offset.Round(100 * time.Millisecond))
}
