package storeprobe

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// prunesByOtherClock reports whether Prune removes a message that was completed at now, which is after the cut-off.
func (o *observer) prunesByOtherClock(ctx context.Context, now, cutOff time.Time) bool {
	c, isDone := o.handleNew(ctx, now)
	if !isDone || o.isGranted(ctx, c, now) {
		return false // the plans report that
	}
	o.drain(ctx, cutOff)
	return o.isGranted(ctx, c, now)
}

// pruneRuns is enough for a Prune that works in small batches, because the probes leave few records.
const pruneRuns = 8

// drain repeats Prune, and adds up its counts. It does not stop at zero, because a Prune may return no count.
func (o *observer) drain(ctx context.Context, cutOff time.Time) (removed int) {
	for range pruneRuns {
		n, _ := o.Prune(ctx, cutOff)
		removed += n
	}
	return removed
}

// observeCount finds out whether Prune removes a message without counting it, as it does if the store's method returns only an error.
func (o *observer) observeCount(ctx context.Context) {
	c := o.newCall()
	if !o.claimAndObserveCompletion(ctx, c) {
		return
	}
	if o.drain(ctx, c.Now.Add(time.Minute)) == 0 && o.isGranted(ctx, c, c.Now) {
		o.Facts.NoCount = true
	}
}

// observePurge finds out whether Prune also removes a claim that was abandoned or released before the cut-off.
func (o *observer) observePurge(ctx context.Context) {
	if o.Kind == storefuncs.KindInbox || o.Facts.PurgesFailed || o.Facts.NoCount {
		return
	}
	abandoned := o.newExpiringCall()
	released := o.newExpiringCall()
	_, _, _, _ = o.CallBegin(ctx, abandoned)
	claim, granted, _, _ := o.CallBegin(ctx, released)
	if granted && o.Release != nil {
		_ = o.Release(ctx, released, claim, 0)
	}
	if o.Facts.Clock == model.ServerClock && (abandoned.Lease <= longestRealLease || o.skipsTime()) {
		o.passTime(abandoned.Lease + o.Facts.Precision + shortestRealTime/2)
	}
	removed, _ := o.Prune(ctx, time.Now())
	o.Facts.PurgesFailed = removed > 0
}

// newExpiringCall returns a call with a short lease. If the store goes by Call.Now, that lease has ended an hour ago.
func (o *observer) newExpiringCall() storefuncs.Call {
	c := o.newCall()
	c.Lease = o.leaseNear(shortestRealTime)
	if o.Facts.Clock != model.ServerClock {
		c.Now = c.Now.Add(-c.Lease - time.Hour)
	}
	return c
}
