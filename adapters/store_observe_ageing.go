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

// farthestAgeing stays within the range in which stored values count as times.
const farthestAgeing = 90 * 24 * time.Hour

// chooseTime decides how time passes for a store that does not go by Call.Now.
func (o *observer) chooseTime(ctx context.Context, sign otherClock) error {
	if o.hasFakeClock {
		return o.chooseFakeTime(ctx)
	}
	// With whole seconds, even the shortest times take many minutes, and ageing loses no precision.
	slowLease := o.lease > longestRealLease || o.lease > 0 && o.facts.Precision >= time.Second
	if o.age != nil && (slowLease || o.ttl > longestRealTTL) {
		err := o.checkAgeing(ctx)
		o.ages = err == nil
		if err != nil {
			sign += otherClock(", and the kit cannot age its data: " + err.Error())
			o.gaps = append(o.gaps, "aged data, because "+err.Error())
		}
	}
	if o.ages {
		o.gaps = append(o.gaps, "times outside the server's values, as in a worker's memory or a key's name, which ageing does not move")
	}
	o.agesLeases = o.ages && (slowLease || o.facts.NoLease || o.hasNoClaim && o.lease == 0)
	if !o.agesLeases {
		return o.offerFakeClock(o.validateRealTime(sign))
	}
	o.facts.Precision = max(o.facts.Precision, time.Second)
	o.gaps = append(o.gaps, "an error of up to two seconds in a lease, a release or a TTL, because data ages by whole seconds")
	return nil
}

// offerFakeClock names the easier way out for a store in memory.
func (o *observer) offerFakeClock(err error) error {
	if err == nil || !o.isInMemory {
		return err
	}
	return fmt.Errorf("%w.\nIf the store reads time.Now, keep its times, and replace scenarios.InMemory( with scenarios.InMemoryWithFakeClock(t,", err)
}

// pass lets so much time pass on the server.
func (o *observer) pass(d time.Duration) {
	if !o.ages {
		time.Sleep(d)
		return
	}
	if d > 0 {
		_ = o.age(d.Truncate(time.Second) + time.Second) // checkAgeing has seen it work, and the plans report a later error
	}
}

func (o *observer) checkAgeing(ctx context.Context) error {
	for _, check := range []func(context.Context) error{o.checkAgedOwner, o.checkAgedLease, o.checkAgedTTL, o.checkAgedPrune} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkAgedOwner returns an error if ageing takes a live claim from its owner. A call that also fails without it is left to the plans.
func (o *observer) checkAgedOwner(ctx context.Context) error {
	if o.isOneCall() || o.newCall().lease <= time.Second+o.facts.Precision { // such a claim never outlives an ageing
		return o.age(0)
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
			return fmt.Errorf("an owner could not %s after its record was made a second older, as if the token held a time or the row's version", kind)
		}
	}
	return nil
}

// worksAfter asks a later Begin, because a call that misses its record may return nil.
func (o *observer) worksAfter(ctx context.Context, kind model.Kind, by time.Duration) (works bool, err error) {
	c := o.newCall()
	claim, granted, _, _ := o.ask(ctx, c)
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
	_, granted, state, _ := o.ask(ctx, c)
	if kind == model.Release {
		return works && granted, err
	}
	return works && (!granted && state != model.Processing || 0 < o.ttl && o.ttl <= 2*c.lease), err
}

// checkAgedLease accepts a lease of the wrong length, because the plans show that better.
func (o *observer) checkAgedLease(ctx context.Context) error {
	if o.facts.NoLease {
		return nil
	}
	c := o.newCall()
	_, _, _, _ = o.ask(ctx, c)
	return o.ageUntilGranted(ctx, c, "a claim", c.lease+time.Hour, farthestAgeing)
}

// checkAgedTTL stops before the end of the TTL, as plans do, because a time that is too old moves no further.
func (o *observer) checkAgedTTL(ctx context.Context) error {
	c := o.newCall()
	if o.ttl == 0 || !o.handle(ctx, c) {
		return nil
	}
	return o.ageUntilGranted(ctx, c, "a DONE record", o.ttl-time.Minute, max(4*o.ttl, farthestAgeing))
}

// ageUntilGranted also asks before the first step, which fills a cache of the worker.
func (o *observer) ageUntilGranted(ctx context.Context, c Call, what string, steps ...time.Duration) error {
	_, _, young, _ := o.ask(ctx, c)
	for _, by := range steps {
		if err := o.age(max(by, 0).Truncate(time.Second)); err != nil {
			return err
		}
		c.now = time.Now()
		if _, granted, old, err := o.ask(ctx, c); granted || err != nil || young == model.Done && old != young { // the plans judge that answer
			return nil
		}
	}
	return fmt.Errorf("%s did not end when it was made months older (a bug, unless it ends by a background job, by a time in memory, or after more than 100 days)", what)
}

func (o *observer) checkAgedPrune(ctx context.Context) error {
	c := o.newCall()
	if o.prune == nil || o.ttl > 0 || !o.handle(ctx, c) {
		return nil
	}
	window := cmp.Or(o.facts.Window, model.DefaultWindow).Truncate(time.Second)
	if err := errors.Join(o.age(window), o.age(time.Hour)); err != nil {
		return err
	}
	goesBy := func(cutOff time.Time) bool {
		_, _ = o.prune(ctx, cutOff)
		_, granted, _, _ := o.ask(ctx, c)
		return granted
	}
	if goesBy(time.Now().Add(-window-time.Hour/2)) || !goesBy(time.Now().Add(time.Minute)) { // the plans report a Prune that removes nothing
		return nil
	}
	return errors.New("the store's Prune took an aged record for a young one")
}
