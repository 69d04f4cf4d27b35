package stores

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// possibleFact is a fact that a correct store may need in its contract.
type possibleFact struct {
	hint   string
	set    func(*history.History) // changes a shallow copy
	ofTime bool
	// line states the fact in a test. If it is empty, a run cannot assume the fact. See [checker.Finding] for the others.
	line, needs, fix string
}

// contractFact is a [possibleFact] that sets one field of the contract.
type contractFact struct {
	fits  bool   // the contract lacks it, and the history's answers suggest it
	means string // completes "If …"
	field string // its name, or "Name to value"
	set   func(*model.Contract)
}

// fewestInBatch is the smallest count of a Prune that looks like a limit.
const fewestInBatch = 10

// fewestAttempts is the smallest number of claims that looks like a limit, in a store whose answers do not count them.
const fewestAttempts = 3

// likelyFacts lists the facts that the contract lacks and that fit the kind of answers in a history. It leaves out the
// facts that accept a harm, such as LosesOnCrash. If two facts explain a history, the earlier one is named.
func likelyFacts(h *history.History) []possibleFact {
	var likely []possibleFact
	for _, f := range slices.Concat(factsOfAnswers(h), factsOfRetention(h), factsOfLimits(h)) {
		if !f.fits {
			continue
		}
		likely = append(likely, possibleFact{
			hint:  "If " + f.means + ", set Contract." + f.field + ".",
			set:   func(h *history.History) { f.set(&h.Contract) },
			line:  lineToState(f.field, f.set),
			needs: "This is right if " + f.means + ".",
			fix:   "If these steps are your design, state it:",
		})
	}
	return append(likely, factsOfTime(h)...)
}

// factsOfAnswers are about what the store's calls return and accept.
func factsOfAnswers(h *history.History) []contractFact {
	c := h.Contract.WithDefaults()
	has := func(matches func(history.Operation) bool) bool { return slices.ContainsFunc(h.Operations, matches) }
	claims := has(func(o history.Operation) bool { return o.Kind.Claims() })
	_, attempts, _ := highestNumbers(h)
	returnsLeaseEnd := func(o history.Operation) bool { return o.Answer.LeaseUntil != model.NoInstant }
	isClaimWithoutState := func(o history.Operation) bool {
		return o.Kind.Claims() && o.Answer.Outcome == model.OK && o.Answer.State == model.Absent
	}
	isAcceptedComplete := func(o history.Operation) bool { return o.Kind == model.Complete && o.Answer.Outcome == model.OK }
	isFailedFencedCompletion := func(o history.Operation) bool {
		return completes(o.Kind) && o.Kind.Fenced() && o.Answer.Outcome != model.OK
	}
	return []contractFact{{
		fits:  !c.NoAttempts && claims && attempts <= 1,
		means: "the store does not count attempts",
		field: "NoAttempts",
		set:   func(c *model.Contract) { c.NoAttempts = true },
	}, {
		fits:  !c.NoTimes && claims && !has(returnsLeaseEnd),
		means: "the store does not return times",
		field: "NoTimes",
		set:   func(c *model.Contract) { c.NoTimes = true },
	}, {
		fits:  !c.NoRecord && has(isClaimWithoutState),
		means: "Begin only says whether it granted the claim",
		field: "NoRecord",
		set:   func(c *model.Contract) { c.NoRecord = true },
	}, {
		fits:  !c.AcceptsMissing && has(isAcceptedComplete),
		means: "Complete may return nil although there is no record",
		field: "AcceptsMissing",
		set:   func(c *model.Contract) { c.AcceptsMissing = true },
	}, {
		fits:  !c.RefusesRepeat && has(isFailedFencedCompletion),
		means: "a claim ends with its first Complete, even if that call fails",
		field: "RefusesRepeat",
		set:   func(c *model.Contract) { c.RefusesRepeat = true },
	}, {
		fits:  !c.ReleasesAtOnce && has(func(o history.Operation) bool { return o.Kind == model.Release }),
		means: "Release has no delay",
		field: "ReleasesAtOnce",
		set:   func(c *model.Contract) { c.ReleasesAtOnce = true },
	}}
}

// factsOfRetention are about when and how the store removes records.
func factsOfRetention(h *history.History) []contractFact {
	c := h.Contract.WithDefaults()
	has := func(matches func(history.Operation) bool) bool { return slices.ContainsFunc(h.Operations, matches) }
	claims := has(func(o history.Operation) bool { return o.Kind.Claims() })
	prunes := has(func(o history.Operation) bool { return o.Kind == model.Prune })
	expires := c.Retention == model.ByItself
	removes := prunes || expires
	pruned, _, _ := highestNumbers(h)

	leftRecord := c.NoAttempts && has(func(o history.Operation) bool { return o.Kind == model.ApplyOnce && o.Answer.Outcome != model.OK })
	hidesWindowStart := (c.NoTimes && claims) || leftRecord
	mayRemoveByOwnClock := (prunes && c.ClockError > 0) || expires
	mayCountFromClaim := hidesWindowStart && mayRemoveByOwnClock && !isOfLostCompletion(h)
	return []contractFact{{
		fits:  !c.LeaseIsRecord && claims && expires,
		means: "the record of a claim expires with its lease",
		field: "LeaseIsRecord",
		set:   func(c *model.Contract) { c.LeaseIsRecord = true },
	}, {
		fits:  !c.PurgesFailed && claims && removes,
		means: "the store also removes old records that are released, DEAD or abandoned",
		field: "PurgesFailed",
		set:   func(c *model.Contract) { c.PurgesFailed = true },
	}, {
		fits:  !c.WindowFromClaim && mayCountFromClaim && !isOfRiskyRelease(h),
		means: "the dedup window counts from the claim",
		field: "WindowFromClaim",
		set:   func(c *model.Contract) { c.WindowFromClaim = true },
	}, {
		fits:  !c.NoCount && prunes && pruned == 0,
		means: "Prune does not count what it removes",
		field: "NoCount",
		set:   func(c *model.Contract) { c.NoCount = true },
	}, {
		fits:  !expires && pruned == 0 && forgetsDone(h),
		means: "a TTL removes the DONE records instead of Prune",
		field: "Retention to model.ByItself",
		set:   func(c *model.Contract) { c.Retention = model.ByItself },
	}}
}

// treatsAsNew reports whether an answer is that for a message without a DONE record.
func treatsAsNew(o *history.Operation) bool {
	switch {
	case o.Granted():
		return true
	case o.Kind == model.ApplyOnce:
		return o.Answer.Yes
	case o.Kind == model.Deliver:
		return o.Answer.DeliveryResult == model.ResultApplied
	}
	return o.Kind == model.Lookup && !o.Answer.Yes
}

// forgetsDone reports whether an answer shows that a DONE record has gone. Without that, a TTL would only excuse a Prune that
// removes nothing.
func forgetsDone(h *history.History) bool {
	isDone := map[model.Key]bool{}
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Answer.Outcome != model.OK {
			continue
		}
		if isDone[o.Key] && treatsAsNew(o) {
			return true
		}
		if completes(o.Kind) || (o.Granted() && h.Contract.ClaimIsMark) {
			isDone[o.Key] = true
		}
		if o.Kind == model.Release && h.Contract.ClaimIsMark {
			isDone[o.Key] = false
		}
	}
	return false
}

// factsOfLimits are about the store's batch size, attempts and precision.
func factsOfLimits(h *history.History) []contractFact {
	c := h.Contract.WithDefaults()
	pruned, _, deadAt := highestNumbers(h)
	if grants := mostGrants(h); c.NoAttempts && grants >= fewestAttempts {
		deadAt = grants
	}
	// The answers of such a store have no times that could show its unit.
	hasOddLease := slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Lease%time.Second != 0 })
	hidesUnit := c.ClockError > 0 || (c.NoTimes && hasOddLease)
	mayKeepSeconds := c.Clock == model.CallerClock && hidesUnit && c.Precision < time.Second
	return []contractFact{{
		fits:  c.PruneAtMost == 0 && pruned >= fewestInBatch,
		means: fmt.Sprintf("one Prune removes at most %d records", pruned),
		field: "PruneAtMost",
		set:   func(c *model.Contract) { c.PruneAtMost = pruned },
	}, {
		fits:  c.MaxAttempts == 0 && deadAt > 0,
		means: fmt.Sprintf("a message is DEAD after %d %s", deadAt, wording.Plural(deadAt, "attempt")),
		field: "MaxAttempts",
		set:   func(c *model.Contract) { c.MaxAttempts = deadAt },
	}, {
		fits:  mayKeepSeconds && !slices.ContainsFunc(h.Operations, hasShortLease) && !hasShortFixedLease(c),
		means: "the store keeps whole seconds, or a second more or less does no harm",
		field: "Precision to time.Second",
		set: func(c *model.Contract) {
			c.Precision = time.Second
			c.MinLease = max(c.MinLease, time.Second)
		},
	}}
}

// mostGrants returns how often the history grants one message at most.
func mostGrants(h *history.History) (most int) {
	grants := map[model.Key]int{}
	for _, o := range h.Operations {
		if o.Granted() {
			grants[o.Key]++
			most = max(most, grants[o.Key])
		}
	}
	return most
}

// hasShortLease reports whether a claim's lease is so short that an error of one second matters.
func hasShortLease(o history.Operation) bool { return o.Granted() && o.Lease <= time.Second }

func hasShortFixedLease(c model.Contract) bool {
	return c.MinLease > c.Precision && c.MinLease < 5*time.Second
}

// lineToState returns the Go code for a fact. A TTL has none, because only the user knows its length.
func lineToState(field string, set func(*model.Contract)) string {
	var c model.Contract
	set(&c)
	name, value, hasValue := strings.Cut(field, " to ")
	number := c.PruneAtMost + c.MaxAttempts // a fact sets at most one of them
	switch {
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
func highestNumbers(h *history.History) (pruned, attempts, deadAt int) {
	for i := range h.Operations {
		a := &h.Operations[i].Answer
		pruned = max(pruned, a.Count)
		attempts = max(attempts, a.Attempts)
		if a.State == model.Dead {
			deadAt = max(deadAt, a.Attempts)
		}
	}
	return pruned, attempts, deadAt
}

// factsOfTime returns the fact that the ends of leases suggest, if there is one.
func factsOfTime(h *history.History) []possibleFact {
	if start := startByOtherClock(h); start != model.NoInstant {
		return []possibleFact{{
			hint:   "The store seems to use the machine's clock: let it use the now that it is given, or set Contract.Clock to model.ServerClock.",
			set:    func(h *history.History) { putOnServerClock(h, start) },
			ofTime: true,
		}}
	}
	unit := time.Duration(0)
	for i := range h.Operations {
		o := &h.Operations[i]
		if h.Contract.Clock == model.CallerClock && o.Granted() && o.Answer.LeaseUntil != model.NoInstant {
			unit = max(unit, unitOf(o.Answer.LeaseUntil, o.Now.Add(o.Lease)))
		}
	}
	if unit <= h.Contract.WithDefaults().Precision {
		return nil
	}
	return []possibleFact{{
		hint: fmt.Sprintf("The store seems to keep only multiples of %v: if so, set Contract.Precision to it.", unit),
		set: func(h *history.History) {
			h.Contract.Precision = unit
			h.Contract.MinLease = max(unit, h.Contract.MinLease)
		},
		ofTime: true,
	}}
}

// otherClockDistance tells another clock from a wrong lease or time zone. The time of a plan is years from the machine's.
const otherClockDistance = 90 * 24 * time.Hour

// startByOtherClock returns when a lease began according to the store, if that is far from the caller's time.
func startByOtherClock(h *history.History) model.Instant {
	if h.Contract.Clock != model.CallerClock {
		return model.NoInstant
	}
	for i := range h.Operations {
		o := &h.Operations[i]
		start := o.Answer.LeaseUntil.Add(-o.Lease)
		if o.Granted() && start != model.NoInstant && start.Sub(o.Now).Abs() > otherClockDistance {
			return start
		}
	}
	return model.NoInstant
}

// putOnServerClock lets the server's clock decide. The history has not recorded that clock, so each call gets a wide span
// around the one instant that is known.
func putOnServerClock(h *history.History, around model.Instant) {
	h.Contract.Clock = model.ServerClock
	h.Operations = slices.Clone(h.Operations)
	for i := range h.Operations {
		h.Operations[i].CalledAt = around.Add(-maxClockDistance)
		h.Operations[i].ReturnedAt = around.Add(maxClockDistance)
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
