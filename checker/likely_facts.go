package checker

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// possibleFact is a fact that a correct store may need in its contract.
type possibleFact struct {
	hint   string
	set    func(*model.History) // changes a shallow copy
	ofTime bool
	// line states the fact in a test. If it is empty, a run cannot assume the fact. See [Finding] for the others.
	line, needs, fix string
}

// fewestInBatch is the smallest count of a Prune that looks like a limit.
const fewestInBatch = 10

// likelyFacts lists the facts that the contract lacks and that fit the kind of answers in a history. It leaves out the
// facts that accept a harm, such as LosesOnCrash. If two facts explain a history, the earlier one is named.
func likelyFacts(h *model.History) []possibleFact {
	c := h.Contract.WithDefaults()
	has := func(is func(o model.Operation) bool) bool { return slices.ContainsFunc(h.Operations, is) }
	claims := has(func(o model.Operation) bool { return o.Kind.Claims() })
	prunes, expires := has(func(o model.Operation) bool { return o.Kind == model.Prune }), c.Retention == model.ByItself
	pruned, attempts, deadAt := highestNumbers(h)
	var all []possibleFact
	add := func(fits bool, is, field string, set func(*model.Contract)) {
		if fits {
			all = append(all, possibleFact{
				hint: "If " + is + ", set Contract." + field + ".", set: func(h *model.History) { set(&h.Contract) },
				line: lineToState(field, set), needs: "This is right if " + is + ".", fix: "If that is your design, state it:",
			})
		}
	}
	add(!c.NoAttempts && claims && attempts <= 1,
		"the store does not count attempts", "NoAttempts", func(c *model.Contract) { c.NoAttempts = true })
	add(!c.NoTimes && claims && !has(func(o model.Operation) bool { return o.Answer.LeaseUntil != model.NoInstant }),
		"the store does not return times", "NoTimes", func(c *model.Contract) { c.NoTimes = true })
	add(!c.NoRecord && has(func(o model.Operation) bool {
		return o.Kind.Claims() && o.Answer.Outcome == model.OK && o.Answer.State == model.Absent
	}),
		"Begin only says whether it granted the claim", "NoRecord", func(c *model.Contract) { c.NoRecord = true })
	add(!c.AcceptsMissing && has(func(o model.Operation) bool { return o.Kind == model.Complete && o.Answer.Outcome == model.OK }),
		"Complete may return nil although there is no record", "AcceptsMissing", func(c *model.Contract) { c.AcceptsMissing = true })
	add(!c.RefusesRepeat && has(func(o model.Operation) bool {
		return completes(o.Kind) && o.Kind.Fenced() && o.Answer.Outcome != model.OK
	}),
		"a claim may complete only once", "RefusesRepeat", func(c *model.Contract) { c.RefusesRepeat = true })
	add(!c.ReleasesAtOnce && has(func(o model.Operation) bool { return o.Kind == model.Release }),
		"Release has no delay", "ReleasesAtOnce", func(c *model.Contract) { c.ReleasesAtOnce = true })
	add(!c.LeaseIsRecord && claims && expires,
		"the record of a claim expires with its lease", "LeaseIsRecord", func(c *model.Contract) { c.LeaseIsRecord = true })
	add(!c.PurgesFailed && claims && (prunes || expires),
		"the store also removes old records that are released, DEAD or abandoned", "PurgesFailed", func(c *model.Contract) { c.PurgesFailed = true })
	leftRecord := c.NoAttempts && has(func(o model.Operation) bool { return o.Kind == model.ApplyOnce && o.Answer.Outcome != model.OK })
	add(!c.WindowFromClaim && (c.NoTimes && claims || leftRecord) && (prunes && c.ClockError > 0 || expires) && !isOfRiskyRelease(h),
		"the dedup window counts from the claim", "WindowFromClaim", func(c *model.Contract) { c.WindowFromClaim = true })
	add(!c.NoCount && prunes && pruned == 0,
		"Prune does not count what it removes", "NoCount", func(c *model.Contract) { c.NoCount = true })
	add(!expires && pruned == 0,
		"a TTL removes the DONE records instead of Prune", "Retention to model.ByItself", func(c *model.Contract) { c.Retention = model.ByItself })
	add(c.PruneAtMost == 0 && pruned >= fewestInBatch,
		fmt.Sprintf("one Prune removes at most %d records", pruned), "PruneAtMost", func(c *model.Contract) { c.PruneAtMost = pruned })
	add(c.MaxAttempts == 0 && deadAt > 0,
		fmt.Sprintf("a message is DEAD after %d %s", deadAt, plural(deadAt, "attempt")), "MaxAttempts", func(c *model.Contract) { c.MaxAttempts = deadAt })
	add(c.Clock == model.CallerClock && c.ClockError > 0 && c.Precision < time.Second && !has(hasShortLease) && !hasShortFixedLease(c), // its answers have no times that could show the unit
		"the store keeps whole seconds, or a second more or less does no harm", "Precision to time.Second", func(c *model.Contract) { c.Precision, c.MinLease = time.Second, max(c.MinLease, time.Second) })
	return append(all, factsOfTime(h)...)
}

// hasShortLease reports whether a second more or less would be much of a claim's lease.
func hasShortLease(o model.Operation) bool { return o.Granted() && o.Lease <= time.Second }

func hasShortFixedLease(c model.Contract) bool {
	return c.MinLease > c.Precision && c.MinLease < 5*time.Second
}

// lineToState returns the Go code for a fact. A TTL has none, because only the user knows its length.
func lineToState(field string, set func(*model.Contract)) string {
	var c model.Contract
	set(&c)
	name, value, hasValue := strings.Cut(field, " to ")
	switch number := c.PruneAtMost + c.MaxAttempts; {
	case c.Retention == model.ByItself:
		return ""
	case number > 0:
		value = strconv.Itoa(number)
	case !hasValue:
		value = "true"
	}
	return fmt.Sprintf("Contract: scenarios.Contract{%s: %s}", name, value)
}

// highestNumbers returns the highest count of a Prune, the highest attempt, and the highest attempt of a DEAD record.
func highestNumbers(h *model.History) (pruned, attempts, deadAt int) {
	for i := range h.Operations {
		a := &h.Operations[i].Answer
		pruned, attempts = max(pruned, a.Count), max(attempts, a.Attempts)
		if a.State == model.Dead {
			deadAt = max(deadAt, a.Attempts)
		}
	}
	return pruned, attempts, deadAt
}

// factsOfTime returns the fact that the ends of leases suggest, if there is one.
func factsOfTime(h *model.History) []possibleFact {
	if start := startByOtherClock(h); start != model.NoInstant {
		return []possibleFact{{
			hint:   "The store seems to use the machine's clock: let it use the now that it is given, or set Contract.Clock to model.ServerClock.",
			set:    func(h *model.History) { putOnServerClock(h, start) },
			ofTime: true,
		}}
	}
	unit := time.Duration(0)
	for i := range h.Operations {
		if o := &h.Operations[i]; h.Contract.Clock == model.CallerClock && o.Granted() && o.Answer.LeaseUntil != model.NoInstant {
			unit = max(unit, unitOf(o.Answer.LeaseUntil, o.Now.Add(o.Lease)))
		}
	}
	if unit <= h.Contract.WithDefaults().Precision {
		return nil
	}
	return []possibleFact{{
		hint: fmt.Sprintf("The store seems to keep only multiples of %v: if so, set Contract.Precision to it.", unit),
		set: func(h *model.History) {
			h.Contract.Precision, h.Contract.MinLease = unit, max(unit, h.Contract.MinLease)
		},
		ofTime: true,
	}}
}

// otherClockDistance tells another clock from a wrong lease or time zone. The time of a plan is years from the machine's.
const otherClockDistance = 90 * 24 * time.Hour

// startByOtherClock returns when a lease began according to the store, if that is far from the caller's time.
func startByOtherClock(h *model.History) model.Instant {
	for i := range h.Operations {
		o := &h.Operations[i]
		start := o.Answer.LeaseUntil.Add(-o.Lease)
		if h.Contract.Clock == model.CallerClock && o.Granted() && start != model.NoInstant && start.Sub(o.Now).Abs() > otherClockDistance {
			return start
		}
	}
	return model.NoInstant
}

// putOnServerClock lets the server's clock decide. The history has not recorded that clock, so each call gets a wide span
// around the one instant that is known.
func putOnServerClock(h *model.History, around model.Instant) {
	h.Contract.Clock, h.Operations = model.ServerClock, slices.Clone(h.Operations)
	for i := range h.Operations {
		h.Operations[i].CalledAt, h.Operations[i].ReturnedAt = around.Add(-maxClockDistance), around.Add(maxClockDistance)
	}
}

// unitOf returns the unit to which an instant was rounded. It is 0 if the two differ for another reason.
func unitOf(told, right model.Instant) time.Duration {
	for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond} {
		if int64(told)%int64(unit) == 0 && int64(right)%int64(unit) != 0 && told.Sub(right).Abs() < unit {
			return unit
		}
	}
	return 0
}
