package intime

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Calls are those of one run of a store, in their order.
type Calls []Call

// Call has its times from the start of the run.
type Call struct {
	Planned      time.Duration // the sum of the plan's waits before the call
	Began, Ended time.Duration
	Lease        time.Duration // that the call may have got

	Key       model.Key
	Worker    int
	EndsClaim bool // it has completed or released the message
	Overlaps  bool // with another call
}

// outlasts reports whether something that an earlier call has written can have ended before this call, although the plan wanted
// it there. lifetime is how long it is sure to last.
func (c Call) outlasts(earlier Call, lifetime time.Duration) bool {
	wantsRecord := c.Planned-earlier.Planned < lifetime*3/4 // a plan that waits longer aims at the very end
	return wantsRecord && c.Ended-earlier.Began > lifetime
}

// OutlastRecord reports whether any lease or dedup window can have ended before the plan wanted it.
func (calls Calls) OutlastRecord(window, clockError time.Duration) bool {
	for i, earlier := range calls {
		afterLease := func(later Call) bool { return later.outlasts(earlier, earlier.Lease-clockError) }
		afterWindow := func(later Call) bool { return later.outlasts(earlier, window-clockError) }
		if slices.ContainsFunc(calls.duringClaim(i), afterLease) || slices.ContainsFunc(calls[i+1:], afterWindow) {
			return true
		}
	}
	return false
}

// duringClaim returns the calls after this one, up to the one with which its worker ends the claim.
func (calls Calls) duringClaim(at int) Calls {
	later := calls[at+1:]
	for i, c := range later {
		isOfOwner := c.Key == calls[at].Key && c.Worker == calls[at].Worker
		if isOfOwner && c.EndsClaim {
			return later[:i+1]
		}
	}
	return later
}

// MayHaveBlocked reports whether calls have overlapped, or the slowest one has met a live claim. A right store may wait only then.
func (calls Calls) MayHaveBlocked() bool {
	var slowest Call
	for _, c := range calls {
		if c.Overlaps {
			return true
		}
		if c.Ended-c.Began > slowest.Ended-slowest.Began {
			slowest = c
		}
	}
	for i, claim := range calls {
		isLive := claim.Key == slowest.Key && slowest.Began < claim.Began+claim.Lease
		if isLive && slices.Contains(calls.duringClaim(i), slowest) {
			return !slowest.EndsClaim
		}
	}
	return false
}

// ReplacesWait reports whether the call ended so much later than planned that the delay has acted as a wait of this length.
func (c Call) ReplacesWait(wait time.Duration) bool { return c.Ended-c.Planned >= wait }
