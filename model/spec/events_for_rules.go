package spec

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Event is one operation together with what the rest of the history says about it.
type Event struct {
	*history.Operation
	// Presented is the claim that the call presented, and Grants the claim that its answer granted. Both are the
	// number of the first operation that was answered with the claim, because a repeated nonce gets the same claim
	// again.
	Presented, Grants int
	// PresentedCall is when the operation Presented was called.
	PresentedCall int64
	// Rows counts the effects found for this call. It is -1 if the effects were not read.
	Rows int
	// Alone is true if no other operation was open at the same time. Only then is the count of a Prune exact.
	Alone bool
	// Disputed is true if another claim of the same key was granted through the same handle at the same time. Then
	// it is unknown which of the two claims the handle holds.
	Disputed bool
	// Contended is true if another delivery of the same message was open at the same time, or if the delivery failed
	// together with its batch because of another message. For a claim that was told to come again, any call of the
	// store counts.
	Contended bool
	// Latest is the latest time that any worker's clock had shown by the end of the operation. It is set only if
	// the history has deliveries.
	Latest model.Instant
	// Crashed is true if the server crashed after the call. If the store loses data in a crash, the effect may be
	// gone.
	Crashed bool
	// OverAt is the server's time by which a call of unknown outcome had certainly ended. NoInstant means unknown.
	OverAt model.Instant
	// Marks is true for a Begin that can make its message DONE, see [model.Contract.ClaimIsMark].
	Marks bool
	// Under are other rules for this event alone. Nil means the rules of the history.
	Under *Rules

	// For a refusal without fields: what earlier calls may have left beside the record. lockedUntil is the latest end of a
	// lease, and completedAt the time of the latest completion.
	lockedUntil, completedAt model.Instant
	hasStrangeResult         bool          // the store keeps results, and no completion has stored that of this refusal
	firstTry                 model.Instant // see setFirstTries
	presentedLease           time.Duration

	held                *Event // the claim on which the caller relies; nil: unknown
	triedToComplete     bool   // another call has tried to complete that claim
	besideBrokenRelease bool
	refusedBesidePrune  bool
	afterBrokenRival    bool           // a call with another payload has failed by a fault
	harmless            *harmlessCalls // nil: no call is known to be harmless
}

// EventsOf prepares the operations for [Rules.Step], in the order of their calls.
func EventsOf(h *history.History) []Event {
	events := make([]Event, len(h.Operations))
	rows := effectRows(h)
	first := firstAnswers(h)
	last, crashed := int64(0), int64(0)
	for i := range h.Operations {
		last = max(last, h.Operations[i].Return)
		if h.Operations[i].Kind == model.ServerCrash {
			crashed = h.Operations[i].Return
		}
	}
	for i := range h.Operations {
		o := &h.Operations[i]
		e := Event{Operation: o, Presented: o.Claim, Grants: o.ID, Rows: -1, Crashed: o.Call < crashed}
		e.Marks = h.Contract.ClaimIsMark && o.Kind == model.Begin
		if id, again := first[o.ID]; again {
			e.Grants = id
		}
		if id, again := first[o.Claim]; again {
			e.Presented = id
		}
		if e.Presented > 0 {
			e.PresentedCall = h.Operations[e.Presented-1].Call
			e.presentedLease = h.Operations[e.Presented-1].Lease
		}
		if o.Effect.ID != "" && h.LedgerRead > 0 {
			e.Rows = rows[o.Effect.ID]
			if e.Rows == 0 && h.LedgerRead < last && (o.End() == 0 || o.End() > h.LedgerRead) {
				e.Rows = -1 // the effect may have come after the ledger was read, and a later call may have seen it
			}
		}
		events[i] = e
	}
	setOverAt(events)
	setAlone(events)
	setDisputed(events)
	setContended(events)
	setContendedClaims(events)
	setLeftovers(h, events)
	setFailedBatches(events)
	setHeld(h, events)
	setAfterBrokenRival(events)
	setFirstTries(h, events)
	setBesideBrokenRelease(h, events)
	setHarmlessCalls(h, events)
	return events
}

// setOverAt finds the time by which a call of unknown outcome had ended: a later call began after its closing, and returned
// at a known time. CalledAt of that call is no such bound, because the clock may have been read long before the call. Without
// a bound a lost claim could expire at any time.
func setOverAt(events []Event) {
	for i := range events {
		e := &events[i]
		if e.Known() || e.Closed == 0 || e.CalledAt == model.NoInstant {
			continue
		}
		for next := i + 1; next < len(events) && e.OverAt == model.NoInstant; next++ {
			if events[next].Call > e.Closed {
				e.OverAt = events[next].ReturnedAt
			}
		}
	}
}

// setAlone finds the operations that overlap no other one. The events are in the order of their calls.
func setAlone(events []Event) {
	open, last := false, int64(0) // about the operations before: whether one never ends, and when the last one ends
	for i := range events {
		e := &events[i]
		end := e.End()
		e.Alone = !open && last < e.Call && end != 0 && (i+1 == len(events) || end < events[i+1].Call)
		open, last = open || end == 0, max(last, end)
	}
}

// setDisputed finds the claims and completions by key that overlap another claim granted through the same handle.
func setDisputed(events []Event) {
	if !slices.ContainsFunc(events, func(e Event) bool { return !e.Alone }) {
		return
	}
	type holder struct {
		key    model.Key
		handle int
	}
	claims, rest := map[holder][]*Event{}, map[holder][]*Event{}
	for i := range events {
		e := &events[i]
		of := holder{e.Key, e.Handle}
		switch {
		case e.Granted():
			claims[of] = append(claims[of], e)
		case e.Kind == model.Complete:
			rest[of] = append(rest[of], e)
		}
	}
	for of, cs := range claims {
		for _, e := range append(rest[of], cs...) {
			e.Disputed = slices.ContainsFunc(cs, func(c *Event) bool {
				return c != e && c.Call <= e.end() && e.Call <= c.Return
			})
		}
	}
}

// setContended finds the deliveries that overlap another delivery of the same message, and sets Latest.
func setContended(events []Event) {
	if !slices.ContainsFunc(events, func(e Event) bool { return e.Kind == model.Deliver }) {
		return
	}
	last := map[model.Key]*Event{} // by message, the delivery that ends last so far
	latest := make([]model.Instant, len(events))
	for i := range events {
		e := &events[i]
		latest[i] = max(e.Now, e.ReturnedAt)
		if i > 0 {
			latest[i] = max(latest[i], latest[i-1])
		}
		if e.Kind != model.Deliver {
			continue
		}
		before := last[e.Key]
		if before != nil && before.end() > e.Call {
			before.Contended, e.Contended = true, true
		}
		if before == nil || e.end() > before.end() {
			last[e.Key] = e
		}
	}
	for i := range events {
		end := events[i].end()
		n, _ := slices.BinarySearchFunc(events, end, func(e Event, end int64) int { return cmp.Compare(e.Call, end) })
		events[i].Latest = latest[max(n-1, i)]
	}
}

func setLeftovers(h *history.History, events []Event) {
	type leftovers struct {
		lockedUntil, completedAt model.Instant
		results                  []string
	}
	var of map[model.Key]leftovers
	if slices.ContainsFunc(events, func(e Event) bool { return e.isBareRefusal() }) {
		of = map[model.Key]leftovers{}
	}
	for i := 0; of != nil && i < len(events); i++ {
		e := &events[i]
		left, now := of[e.Key], e.Now
		if h.Contract.Clock == model.ServerClock {
			now = max(e.CalledAt, e.ReturnedAt, e.OverAt)
		}
		e.completedAt, e.lockedUntil = left.completedAt, left.lockedUntil
		e.hasStrangeResult = left.results != nil && !slices.Contains(left.results, e.Answer.Result)
		if e.HasResult {
			left.results = append(left.results, e.Result)
		}
		switch {
		case now == model.NoInstant:
			continue
		case e.Marks && e.Granted():
			left.completedAt = now
		case (e.Kind.Claims() || e.Kind == model.Extend) && (!e.saysBusy() || e.Fault != 0):
			left.lockedUntil = max(left.lockedUntil, now.Add(e.Lease))
		case e.Kind == model.Complete || e.Kind == model.CompleteClaim || e.Kind == model.CommitEffect:
			if e.Answer.Outcome == model.OK {
				left.completedAt = now
			}
		}
		of[e.Key] = left
	}
}

// isBareRefusal reports whether a claim was refused with at most a state.
func (e *Event) isBareRefusal() bool {
	a := &e.Answer
	return e.Kind.Claims() && a.Outcome == model.OK && !a.Yes && a.Attempts == 0 && a.LeaseUntil == model.NoInstant && a.UpdatedAt == model.NoInstant && a.Token == ""
}

func (e *Event) saysBusy() bool { return e.isBareRefusal() && e.Answer.State == model.Processing }

// asFailed returns the event as if its call had returned an error. It copies the operation, too, because that belongs to the history.
func (e *Event) asFailed() *Event {
	operation := *e.Operation
	operation.Answer = history.Answer{Outcome: model.Unknown, Refusal: history.Failed}
	operation.Closed = operation.Return

	failed := *e
	failed.Operation = &operation
	return &failed
}

// end is End, with the largest number instead of zero.
func (e *Event) end() int64 { return cmp.Or(e.End(), math.MaxInt64) }

// effectRows counts the effects that were found, by their id.
func effectRows(h *history.History) map[string]int {
	if h.LedgerRead == 0 {
		return nil
	}
	rows := make(map[string]int, len(h.Effects))
	for i := range h.Effects {
		rows[h.Effects[i].Effect.ID]++
	}
	return rows
}

// firstAnswers maps every repeated answer of one claim to the first one. The token identifies the claim. If the
// store returns no token, the same attempt is the same claim, unless the message was completed in between.
func firstAnswers(h *history.History) map[int]int {
	if !slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Kind == model.BeginAs }) {
		return nil
	}
	type claim struct {
		key          model.Key
		nonce, token string
		attempts     int
	}
	seen := map[claim]int{}
	first := map[int]int{}
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Kind != model.BeginAs || !o.Granted() {
			continue
		}
		c := claim{key: o.Key, nonce: o.Nonce, token: o.Answer.Token}
		if c.token == "" {
			c.attempts = o.Answer.Attempts
		}
		if id, again := seen[c]; again && (c.token != "" || !completedBetween(h, &h.Operations[id-1], o)) {
			first[o.ID] = id
		} else {
			seen[c] = o.ID
		}
	}
	return first
}

// completedBetween reports whether the message was certainly completed after the first claim and before the later
// one. Then they are two claims.
func completedBetween(h *history.History, first, later *history.Operation) bool {
	return slices.ContainsFunc(h.Operations[first.ID:later.ID-1], func(o history.Operation) bool {
		switch o.Kind {
		case model.Complete, model.CompleteClaim, model.CommitEffect, model.CompleteResult:
			return o.Key == first.Key && o.Answer.Outcome == model.OK && o.Call > first.Return && o.Return > 0 && o.Return < later.Call
		}
		return false
	})
}
