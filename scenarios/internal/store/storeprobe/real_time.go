package storeprobe

import (
	"fmt"
	"time"
)

// The limits for a store whose times pass in real time. A plan must be able to tell a call before the end of a lease or
// a TTL from one after it, and it waits for that end several times.
const (
	shortestRealTime = 250 * time.Millisecond
	longestRealLease = 5 * time.Second
	longestRealTTL   = 10 * time.Second // for a complete pass
)

// validateRealTime returns an error if plans cannot wait for the store's times.
func (o *observer) validateRealTime(sign otherClockSign) error {
	const why = "%s.%s is %v, but plans have to wait in real time, because %s: give the store under test %s"
	isTooShort := func(d time.Duration) bool { return 0 < d && d < shortestRealTime }
	switch {
	case o.Lease > longestRealLease || isTooShort(o.Lease):
		want := fmt.Sprintf("a lease from %v to %v", shortestRealTime, longestRealLease)
		if o.TTL > longestRealTTL {
			want += fmt.Sprintf(", and a TTL of at most %v", longestRealTTL)
		}
		return fmt.Errorf(why, o.Kind, "Lease", o.Lease, sign, want)
	case isTooShort(o.TTL):
		return fmt.Errorf(why, o.Kind, "TTL", o.TTL, sign, fmt.Sprintf("a TTL of at least %v", shortestRealTime))
	}
	return nil
}
