package adapters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Plans cannot wait for a lease of 30 s or a TTL of a day, so they make the server's data older. This file checks first that the
// store cannot tell that from the passing of time.

// farthestAgeing is the longest step. Ageing moves only recent times, and this stays within their range.
const farthestAgeing = 90 * 24 * time.Hour

// chooseTime decides how time passes for a store that does not go by Call.Now.
func (o *observer) chooseTime(ctx context.Context, sign otherClockSign) error {
	if o.hasFakeClock {
		return o.chooseFakeTime(ctx)
	}
	// Plans for a store that keeps whole seconds take minutes even with the shortest times, and ageing loses it no precision.
	keepsWholeSeconds := o.facts.Precision >= time.Second
	slowLease := o.lease > longestRealLease || (o.lease > 0 && keepsWholeSeconds)
	if o.age != nil && (slowLease || o.ttl > longestRealTTL) {
		err := o.checkAgeing(ctx)
		o.ages = err == nil
		if err != nil {
			sign += otherClockSign(", and the kit cannot age its data: " + err.Error())
			o.gaps = append(o.gaps, "aged data, because "+err.Error())
		}
	}
	if o.ages {
		o.gaps = append(o.gaps, "times outside the server's values, as in a worker's memory or a key's name, which ageing does not move")
	}
	hasNoLease := o.facts.NoLease || (o.hasNoClaim && o.lease == 0)
	o.agesLeases = o.ages && (slowLease || hasNoLease)
	if !o.agesLeases {
		return o.offerFakeClock(o.validateRealTime(sign))
	}
	o.facts.Precision = max(o.facts.Precision, time.Second)
	o.gaps = append(o.gaps, "an error of up to two seconds in a lease, a release or a TTL, because data ages by whole seconds")
	return nil
}

// offerFakeClock adds the easier remedy to the error of a store in memory.
func (o *observer) offerFakeClock(err error) error {
	if err == nil || !o.isInMemory {
		return err
	}
	return fmt.Errorf("%w.\nIf the store reads time.Now, keep its times, and replace scenarios.InMemory( with scenarios.InMemoryWithFakeClock(t,", err)
}

// passTime lets at least d pass on the server.
func (o *observer) passTime(d time.Duration) {
	if !o.ages {
		time.Sleep(d)
		return
	}
	if d > 0 {
		_ = o.age(d.Truncate(time.Second) + time.Second) // checkAgeing has seen it work, and the plans report a later error
	}
}

func (o *observer) checkAgeing(ctx context.Context) error {
	checks := []func(context.Context) error{o.checkAgedOwner, o.checkAgedLease, o.checkAgedTTL, o.checkAgedPrune}
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkAgedOwner returns an error if ageing takes a live claim from its owner. A call that also fails without ageing is left
// to the plans.
func (o *observer) checkAgedOwner(ctx context.Context) error {
	if o.isOneCall() || o.newCall().lease <= time.Second+o.facts.Precision {
		return o.age(0) // no claim outlives an ageing by a second, so only check that ageing works
	}
	for _, kind := range []model.Kind{model.Complete, model.Release, model.Extend} {
		works, err := o.worksAfter(ctx, kind, time.Second)
		if err != nil {
			return err
		}
		if works {
			continue
		}
		if worksAtOnce, _ := o.worksAfter(ctx, kind, 0); worksAtOnce {
			return fmt.Errorf("an owner could not %s after its record was made a second older, "+
				"as if the token held a time or the row's version", kind)
		}
	}
	return nil
}

// worksAfter claims a message, ages it, and reports whether the owner's call of this kind still works. A later Begin confirms
// a completion or a release, because a call that misses its record may return nil.
func (o *observer) worksAfter(ctx context.Context, kind model.Kind, by time.Duration) (works bool, err error) {
	c := o.newCall()
	claim, granted, _, _ := o.callBegin(ctx, c)
	if by > 0 {
		err = o.age(by)
	}
	switch {
	case err != nil || !granted:
		return true, err
	case kind == model.Extend:
		return o.extend == nil || o.extend(ctx, c, claim) == nil, nil
	case kind == model.Release && o.release == nil:
		return true, nil
	case kind == model.Release:
		works = o.release(ctx, c, claim, 0) == nil
		err = o.age(time.Second)
	default:
		works = o.finish(ctx, c, claim) == nil
		err = o.age(c.lease.Truncate(time.Second) + 2*time.Second)
	}
	c.now = time.Now()
	_, granted, state, _ := o.callBegin(ctx, c)
	if kind == model.Release {
		return works && granted, err
	}
	looksDone := !granted && state != model.Processing
	mayBeForgotten := 0 < o.ttl && o.ttl <= 2*c.lease // the ageing past the lease may have ended the TTL, too
	return works && (looksDone || mayBeForgotten), err
}

// checkAgedLease returns an error if ageing never ends a claim. It accepts a lease of the wrong length, because the plans show
// that better.
func (o *observer) checkAgedLease(ctx context.Context) error {
	if o.facts.NoLease {
		return nil
	}
	c := o.newCall()
	_, _, _, _ = o.callBegin(ctx, c)
	return o.ageUntilGranted(ctx, c, "a claim", c.lease+time.Hour, farthestAgeing)
}

// checkAgedTTL returns an error if ageing never ends a DONE record. Its first step stops before the end of the TTL, as in the
// plans, because a stored time that has become too old is not moved again.
func (o *observer) checkAgedTTL(ctx context.Context) error {
	c := o.newCall()
	if o.ttl == 0 || !o.claimAndComplete(ctx, c) {
		return nil
	}
	err := o.ageUntilGranted(ctx, c, "a DONE record", o.ttl-time.Minute, max(4*o.ttl, farthestAgeing))
	needsAgeing := o.lease > longestRealLease
	if err != nil && needsAgeing && o.completionDropsTTL(ctx) {
		return nil // the ageing is not to blame, and the plans show the bug
	}
	return err
}

// completionDropsTTL reports whether a message has a key that never expires once it is DONE, and none before. No background
// job finds such keys without a scan, so it is a bug.
func (o *observer) completionDropsTTL(ctx context.Context) bool {
	if o.size == nil || o.prune != nil || o.isOneCall() {
		return false
	}
	atStart, startErr := o.size()
	c := o.newCall()
	claim, granted, _, _ := o.callBegin(ctx, c)
	claimed, claimedErr := o.size()
	if !granted || o.finish(ctx, c, claim) != nil {
		return false
	}
	done, doneErr := o.size()
	if errors.Join(startErr, claimedErr, doneErr) != nil {
		return false
	}
	const lasting = "keys without a TTL" // what the Size of a Redis calls their number
	return claimed[lasting] == atStart[lasting] && done[lasting] > claimed[lasting]
}

// ageUntilGranted ages the data step by step, and returns an error if Begin refuses the message after each step. It also calls
// Begin before the first step, so that a worker's cache, which does not age, has the record.
func (o *observer) ageUntilGranted(ctx context.Context, c Call, what string, steps ...time.Duration) error {
	_, _, stateBefore, _ := o.callBegin(ctx, c)
	for _, by := range steps {
		if err := o.age(max(by, 0).Truncate(time.Second)); err != nil {
			return err
		}
		c.now = time.Now()
		_, granted, state, err := o.callBegin(ctx, c)
		noLongerDone := stateBefore == model.Done && state != model.Done
		if granted || err != nil || noLongerDone {
			return nil // the ageing has had an effect, and the plans judge the answer
		}
	}
	return fmt.Errorf("%s did not end when it was made months older "+
		"(a bug, unless it ends by a background job, by a time in memory, or after more than 100 days)", what)
}

// checkAgedPrune returns an error if Prune still goes by the time at which an aged record was written.
func (o *observer) checkAgedPrune(ctx context.Context) error {
	c := o.newCall()
	if o.prune == nil || o.ttl > 0 || !o.claimAndComplete(ctx, c) {
		return nil
	}
	window := cmp.Or(o.facts.Window, model.DefaultWindow).Truncate(time.Second)
	if err := errors.Join(o.age(window), o.age(time.Hour)); err != nil {
		return err
	}
	isPrunedAt := func(cutOff time.Time) bool {
		_, _ = o.prune(ctx, cutOff)
		_, granted, _, _ := o.callBegin(ctx, c)
		return granted
	}
	if isPrunedAt(time.Now().Add(-window - time.Hour/2)) {
		return nil
	}
	if !isPrunedAt(time.Now().Add(time.Minute)) {
		return nil // the plans report a Prune that removes nothing
	}
	return errors.New("the store's Prune took an aged record for a young one")
}
