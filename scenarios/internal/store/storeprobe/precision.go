package storeprobe

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// A store that keeps whole seconds ends a lease or a window up to a second early or late. That harms nobody if these times are long.
// The probes begin a quarter of a second off a whole one, where each way of rounding shows.
const (
	quarterSecond = time.Second / 4
	// nearEnd is less than what rounding makes of that quarter, and more than the usual error of a server's clock.
	nearEnd = 100 * time.Millisecond
)

// hasEnded reports whether the record of a new message has ended so long after its time. The offset may be negative.
type hasEnded func(offset time.Duration) bool

func (e hasEnded) isRoundedDown() bool { return e(-nearEnd) && !e(-time.Second-nearEnd) }
func (e hasEnded) isRoundedUp() bool   { return !e(nearEnd) && e(time.Second+nearEnd) }
func (e hasEnded) isRounded() bool     { return e.isRoundedDown() || e.isRoundedUp() }

// observePrecision finds out whether the store keeps whole seconds, unless the test states a Precision. A store that takes any
// lease has to state it, because it would cut a short one to nothing.
func (o *observer) observePrecision(ctx context.Context) {
	mayHaveShortLease := !o.Facts.NoLease && o.Facts.MinLease <= longestRealLease
	hasShortWindow := 0 < o.Facts.Window && o.Facts.Window <= longestRealTTL
	if o.Contract.Precision != 0 || mayHaveShortLease || hasShortWindow {
		return
	}
	if o.roundsCutOff(ctx) || o.roundsCallNow(ctx) {
		o.Facts.Precision = time.Second
		o.Gaps = append(o.Gaps, "an error of up to a second in a lease or a window, because the store keeps whole seconds; Contract.Precision demands a finer unit")
	}
}

func (o *observer) roundsCallNow(ctx context.Context) bool {
	if o.Facts.Clock != model.CallerClock {
		return false
	}
	var claimEnded hasEnded = func(offset time.Duration) bool {
		c := o.newCall()
		start := o.offWholeSecond()
		return o.isGranted(ctx, c, start) && o.isGranted(ctx, c, start.Add(c.Lease+offset))
	}
	var doneEnded hasEnded = func(offset time.Duration) bool {
		c, isDone := o.handleNew(ctx, o.offWholeSecond())
		return isDone && o.isGranted(ctx, c, c.Now.Add(o.TTL+offset))
	}
	if !o.Facts.NoLease && claimEnded.isRounded() {
		return true
	}
	return o.TTL > 0 && doneEnded.isRoundedDown() // a TTL may run late anyway
}

func (o *observer) roundsCutOff(ctx context.Context) bool {
	if o.Prune == nil {
		return false
	}
	var isPruned hasEnded = func(offset time.Duration) bool {
		c, isDone := o.handleNew(ctx, o.offWholeSecond())
		completed := c.Now
		if offset > 0 {
			completed = o.nowAfter(c.Now, 0) // the store may have read its own clock at the end of a slow call
		}
		o.drain(ctx, completed.Add(offset))
		return isDone && o.isGranted(ctx, c, c.Now)
	}
	if o.TTL > 0 {
		return isPruned.isRoundedDown()
	}
	return isPruned.isRounded()
}

// offWholeSecond returns the time for a probe. On the store's own clock, it waits for that time.
func (o *observer) offWholeSecond() time.Time {
	next := time.Now().Round(2 * quarterSecond).Add(quarterSecond)
	if o.Facts.Clock == model.CallerClock {
		return next
	}
	time.Sleep(time.Until(next))
	return time.Now()
}
