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
	if o.age != nil && (o.lease > longestRealLease || o.ttl > longestRealTTL) {
		err := o.checkAgeing(ctx)
		o.ages = err == nil
		if err != nil {
			sign += otherClock(", and the kit cannot age its data: " + err.Error())
			o.gaps = append(o.gaps, "the TTL, because the kit cannot age the data: "+err.Error())
		}
	}
	if o.ages {
		o.gaps = append(o.gaps, "times outside the server's values, as in a worker's memory or a key's name: the kit aged the data instead of waiting")
	}
	if !o.ages || o.lease <= longestRealLease {
		return o.validateRealTime(sign)
	}
	o.facts.Precision = max(o.facts.Precision, time.Second)
	o.gaps = append(o.gaps, "an error of up to two seconds in a lease or a TTL, because data ages by whole seconds")
	return nil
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

// checkAgedOwner returns an error if ageing takes a live claim from its owner.
func (o *observer) checkAgedOwner(ctx context.Context) error {
	if o.isOneCall() || o.newCall().lease < 2*time.Second { // such a claim never outlives an ageing
		return o.age(0)
	}
	c := o.newCall()
	claim, granted, _, _ := o.ask(ctx, c)
	if err := o.age(time.Second); err != nil || !granted {
		return err
	}
	if o.finish(ctx, c, claim) == nil || !o.handle(ctx, o.newCall()) { // the plans report a Complete that always fails
		return nil
	}
	return errors.New("an owner could not complete after its record was made a second older, as if the token were a time or the row's version")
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
	_, _, _, _ = o.ask(ctx, c)
	for _, by := range steps {
		if err := o.age(max(by, 0).Truncate(time.Second)); err != nil {
			return err
		}
		c.now = time.Now()
		if _, granted, _, err := o.ask(ctx, c); granted || err != nil { // the plans report the error
			return nil
		}
	}
	return fmt.Errorf("%s did not end when it was made months older (a bug, unless a background job or a time that ageing misses ends it)", what)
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
