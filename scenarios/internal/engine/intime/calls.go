package intime

import (
	"slices"
	"time"
)

// Calls are those of one run of a store, in their order.
type Calls []Call

// Call has its times from the start of the run.
type Call struct {
	Planned      time.Duration // the sum of the plan's waits before the call
	Began, Ended time.Duration
	Lease        time.Duration // that the call has asked for
}

// Outlasts reports whether something that an earlier call has written can have ended before this call, although the plan wanted
// it there. lifetime is how long it is sure to last.
func (c Call) Outlasts(earlier Call, lifetime time.Duration) bool {
	wantsRecord := c.Planned-earlier.Planned < lifetime*3/4 // a plan that waits longer aims at the very end
	return wantsRecord && c.Ended-earlier.Began > lifetime
}

// OutlastRecord reports whether any lease or dedup window can have ended before the plan wanted it.
func (calls Calls) OutlastRecord(window, clockError time.Duration) bool {
	for i, earlier := range calls {
		cameTooLate := func(later Call) bool {
			return later.Outlasts(earlier, earlier.Lease-clockError) || later.Outlasts(earlier, window-clockError)
		}
		if slices.ContainsFunc(calls[i+1:], cameTooLate) {
			return true
		}
	}
	return false
}

// ReplacesWait reports whether the call ended so much later than planned that the delay has acted as a wait of this length.
func (c Call) ReplacesWait(wait time.Duration) bool { return c.Ended-c.Planned >= wait }
