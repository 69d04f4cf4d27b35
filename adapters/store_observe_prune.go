package adapters

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// prunesByOtherClock reports whether Prune removes a message that was completed at now, which is after the cut-off.
func (o *observer) prunesByOtherClock(ctx context.Context, now, cutOff time.Time) bool {
	removed, _ := o.prune(ctx, cutOff)
	if removed == 0 {
		return false
	}
	// The removed message was first claimed before the cut-off, and Prune may go by that time. A new message rules that out.
	c := o.newCall()
	c.now = now
	if !o.claimAndObserveCompletion(ctx, c) {
		return true
	}
	removed, _ = o.prune(ctx, cutOff)
	return removed > 0
}

// observeCount finds out whether Prune removes a message without counting it, as it does if the store's method returns only an error.
func (o *observer) observeCount(ctx context.Context) {
	c := o.newCall()
	if !o.claimAndObserveCompletion(ctx, c) {
		return
	}
	removed, err := o.prune(ctx, c.now.Add(time.Minute))
	if err != nil || removed != 0 {
		return
	}
	c.effect.effects = noEffect{}
	if _, forgotten, _, _ := o.callBegin(ctx, c); forgotten {
		o.facts.NoCount = true
	}
}

// observePurge finds out whether Prune also removes a claim that was abandoned or released before the cut-off.
func (o *observer) observePurge(ctx context.Context) {
	if o.kind == kindInbox || o.facts.PurgesFailed || o.facts.NoCount {
		return
	}
	abandoned := o.newExpiringCall()
	released := o.newExpiringCall()
	_, _, _, _ = o.callBegin(ctx, abandoned)
	claim, granted, _, _ := o.callBegin(ctx, released)
	if granted && o.release != nil {
		_ = o.release(ctx, released, claim, 0)
	}
	if o.facts.Clock == model.ServerClock && (abandoned.lease <= longestRealLease || o.skipsTime()) {
		o.passTime(abandoned.lease + o.facts.Precision + shortestRealTime/2)
	}
	removed, _ := o.prune(ctx, time.Now())
	o.facts.PurgesFailed = removed > 0
}

// newExpiringCall returns a call with a short lease. If the store goes by Call.Now, that lease has ended an hour ago.
func (o *observer) newExpiringCall() Call {
	c := o.newCall()
	c.lease = o.leaseNear(shortestRealTime)
	if o.facts.Clock != model.ServerClock {
		c.now = c.now.Add(-c.lease - time.Hour)
	}
	return c
}
