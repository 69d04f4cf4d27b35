package storeprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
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
	if o.Lease == 0 { // a fixed lease is too short for whole seconds, or so long that the data ages by them
		o.observePrecision(ctx)
	}
	// Plans for a store that keeps whole seconds take minutes even with the shortest times, and ageing loses it no precision.
	keepsWholeSeconds := o.Facts.Precision >= time.Second
	slowLease := o.Lease > longestRealLease || keepsWholeSeconds
	if o.age != nil && (slowLease || o.TTL > longestRealTTL) {
		err := o.chooseAgeing(ctx)
		o.Ages = err == nil
		if err != nil {
			o.WhyNotAged = err.Error()
			sign += otherClockSign(", and the kit cannot age its data: " + err.Error())
			o.Gaps = append(o.Gaps, "aged data, because "+err.Error())
		}
	}
	if o.Ages {
		o.Gaps = append(o.Gaps, "times outside the server's values, as in a worker's memory or a key's name, which ageing does not move")
	}
	hasNoLease := o.Facts.NoLease || (o.hasNoClaim && o.Lease == 0)
	o.AgesLeases = o.Ages && (slowLease || hasNoLease)
	if !o.AgesLeases {
		return o.withRemedy(o.validateRealTime(sign))
	}
	o.Facts.Precision = max(o.Facts.Precision, time.Second)
	o.Gaps = append(o.Gaps, "an error of up to two seconds in a lease, a release or a TTL, because data ages by whole seconds")
	return nil
}

// withRemedy adds the way in which the store can keep its times.
func (o *observer) withRemedy(err error) error {
	switch {
	case err == nil:
		return nil
	case o.IsOnAnyServer && o.age == nil:
		return fmt.Errorf("%w.\nOr keep its times, and set AnyServer.Age", err)
	case o.SkipsPrune:
		return fmt.Errorf("%w.\nThe kit has not called %s", err, storefuncs.SkippedPrune)
	case o.isInMemory && o.age == nil:
		return fmt.Errorf("%w.\nIf the store reads time.Now, keep its times, and replace scenarios.InMemory( with scenarios.InMemoryWithFakeClock(t,"+
			"\nThere, end the store in its field Close, and never use t.Cleanup or t.Context()", err)
	}
	return err
}

// passTime lets at least d pass on the server.
func (o *observer) passTime(d time.Duration) {
	if !o.Ages {
		time.Sleep(d)
		return
	}
	if d > 0 {
		_ = o.age(d.Truncate(time.Second) + time.Second) // checkAgeing has seen it work, and the plans report a later error
	}
}

// chooseAgeing looks for a way to age the data with which claims and records end on time. If there is none, a late end will do,
// because the plans show such a bug better.
func (o *observer) chooseAgeing(ctx context.Context) error {
	texts := o.surveyTexts(ctx)
	for _, way := range texts.waysToAge() {
		o.movesText = way.moves
		if o.checkAgeing(ctx, 0) != nil || o.textsChangeAnswers(ctx) {
			continue
		}
		if way.spared != "" {
			o.Gaps = append(o.Gaps, fmt.Sprintf("the end of a time in %s, because moving it changes a key, a token or a result", way.spared))
		}
		return nil
	}
	o.movesText = nil
	err := o.checkAgeing(ctx, farthestAgeing)
	if err != nil && texts.places != nil {
		o.movesText = texts.moves
		err = o.checkAgeing(ctx, farthestAgeing)
	}
	if err != nil {
		return err
	}
	if o.checkAgedLease(ctx, 0) != nil {
		return o.checkLateClaim(ctx)
	}
	return o.checkLateRecord(ctx)
}

// checkLateRecord returns an error if ageing may have missed the time of a DONE record, so that only the TTL of its key has ended it.
func (o *observer) checkLateRecord(ctx context.Context) error {
	isWaived := slices.ContainsFunc(o.Facts.Waivers, func(w model.Waiver) bool { return w.Invariant == model.ForgottenAfterWindow })
	mayEndLate := isWaived || o.Prune != nil // a job need not remove each expired record
	if o.TTL == 0 || mayEndLate {
		return nil
	}
	binaryBefore := o.countBinaryValues()
	o.claimAndComplete(ctx, o.newCall())
	if o.countBinaryValues() > binaryBefore && o.checkAgedTTL(ctx, 0) != nil {
		return errors.New("an aged DONE record outlasted its TTL (a bug, unless its time is in its binary value)")
	}
	return nil
}

// longestAwaitedLease is what the kit waits for, once, before it calls a claim late.
const longestAwaitedLease = time.Minute

// checkLateClaim returns an error if ageing may have missed the time of a claim, so that only the TTL of its key has ended it.
func (o *observer) checkLateClaim(ctx context.Context) error {
	if o.Lease <= longestRealLease {
		return nil
	}
	c := o.newCall()
	binaryBefore := o.countBinaryValues()
	_, _, _, _ = o.CallBegin(ctx, c)
	if o.Lease > longestAwaitedLease {
		if o.countBinaryValues() > binaryBefore {
			return errors.New("an aged claim outlasted its lease (a bug, unless its time is in the binary value that Begin writes)")
		}
		return nil
	}
	time.Sleep(o.Lease + time.Second + o.Facts.Precision)
	if o.isGranted(ctx, c, time.Now()) {
		return errors.New("a claim ends with its lease in real time, but not if its data is aged, as if its time had a binary form")
	}
	return nil
}

// checkAgeing lets a claim or a record end late by so much.
func (o *observer) checkAgeing(ctx context.Context, late time.Duration) error {
	if err := o.checkAgedOwner(ctx); err != nil {
		return err
	}
	if err := o.checkAgedLease(ctx, late); err != nil {
		return err
	}
	if o.TTL > 0 {
		return o.checkAgedTTL(ctx, late)
	}
	return o.checkAgedPrune(ctx)
}

// checkAgedOwner returns an error if ageing takes a live claim from its owner. A call that also fails without ageing is left
// to the plans.
func (o *observer) checkAgedOwner(ctx context.Context) error {
	if o.IsOneCall() || o.hasShortToken() {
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
	claim, granted, _, _ := o.CallBegin(ctx, c)
	if by > 0 {
		err = o.age(by)
	}
	switch {
	case err != nil || !granted:
		return true, err
	case kind == model.Extend:
		return o.Extend == nil || o.Extend(ctx, c, claim) == nil, nil
	case kind == model.Release && o.Release == nil:
		return true, nil
	case kind == model.Release:
		works = o.Release(ctx, c, claim, 0) == nil
		err = o.age(time.Second)
	default:
		works = o.Finish(ctx, c, claim) == nil
		err = o.age(c.Lease.Truncate(time.Second) + 2*time.Second)
	}
	c.Now = time.Now()
	_, granted, state, _ := o.CallBegin(ctx, c)
	if kind == model.Release {
		return works && granted, err
	}
	looksDone := !granted && state != model.Processing
	mayBeForgotten := 0 < o.TTL && o.TTL <= 2*c.Lease // the ageing past the lease may have ended the TTL, too
	return works && (looksDone || mayBeForgotten), err
}

// checkAgedLease returns an error if ageing does not end a claim.
func (o *observer) checkAgedLease(ctx context.Context, late time.Duration) error {
	if o.Facts.NoLease {
		return nil
	}
	c := o.newCall()
	_, _, _, _ = o.CallBegin(ctx, c)
	_, _, stateOfHeld, _ := o.CallBegin(ctx, c) // a worker's cache, which does not age, has the record from now on
	margin := 3*time.Second + o.Facts.Precision + o.Facts.ClockError
	for _, by := range []time.Duration{c.Lease + margin, min(late, time.Hour), late} {
		if err := o.age(by.Truncate(time.Second)); err != nil {
			return err
		}
		if o.answersOtherwise(ctx, c, time.Now(), stateOfHeld) {
			return nil
		}
	}
	return didNotEnd("a claim")
}

// checkAgedTTL returns an error if ageing does not end a DONE record, even with the help of Prune.
func (o *observer) checkAgedTTL(ctx context.Context, late time.Duration) (err error) {
	pass := func(d time.Duration) time.Time {
		err = cmp.Or(err, o.age(d.Truncate(time.Second)))
		return time.Now()
	}
	if o.observeEnding(ctx, pass, o.stepsTo(o.longAfter()+late)...) != neverEnds || err != nil {
		return err
	}
	needsAgeing := o.Lease > longestRealLease
	if needsAgeing && o.completionDropsTTL(ctx) {
		return nil // the ageing is not to blame, and the plans show the bug
	}
	if needsAgeing && late > 0 && o.jobSparesAgedRow(ctx) {
		return nil // the plans show that bug, too
	}
	if o.Prune != nil {
		return errors.New("a DONE record did not end when it was made months older and Prune ran " +
			"(a bug, unless it ends by a time in memory, or after more than 100 days)")
	}
	return fmt.Errorf("%w; if a job deletes expired records, set Prune to that job", didNotEnd("a DONE record"))
}

// completionDropsTTL reports whether a message has a key that never expires once it is DONE, and none before. No background
// job finds such keys without a scan, so it is a bug.
func (o *observer) completionDropsTTL(ctx context.Context) bool {
	if o.size == nil || o.Prune != nil || o.IsOneCall() {
		return false
	}
	atStart, startErr := o.size()
	c := o.newCall()
	claim, granted, _, _ := o.CallBegin(ctx, c)
	claimed, claimedErr := o.size()
	if !granted || o.Finish(ctx, c, claim) != nil {
		return false
	}
	done, doneErr := o.size()
	if errors.Join(startErr, claimedErr, doneErr) != nil {
		return false
	}
	const lasting = "keys without a TTL" // what the Size of a Redis calls their number
	return claimed[lasting] == atStart[lasting] && done[lasting] > claimed[lasting]
}

func didNotEnd(what string) error {
	return fmt.Errorf("%s did not end when it was made months older "+
		"(a bug, unless it ends by a background job, by a time in memory or in a unique key, or after more than 100 days)", what)
}

// checkAgedPrune returns an error if Prune still goes by the time at which an aged record was written.
func (o *observer) checkAgedPrune(ctx context.Context) error {
	c := o.newCall()
	if o.Prune == nil || !o.claimAndComplete(ctx, c) {
		return nil
	}
	window := cmp.Or(o.Facts.Window, model.DefaultWindow).Truncate(time.Second)
	if err := errors.Join(o.age(window), o.age(time.Hour)); err != nil {
		return err
	}
	isPrunedAt := func(cutOff time.Time) bool {
		o.drain(ctx, cutOff)
		return o.isGranted(ctx, c, c.Now)
	}
	if isPrunedAt(time.Now().Add(-window - time.Hour/2)) {
		return nil
	}
	if !isPrunedAt(time.Now().Add(time.Minute)) {
		return nil // the plans report a Prune that removes nothing
	}
	return errors.New("the store's Prune took an aged record for a young one")
}
