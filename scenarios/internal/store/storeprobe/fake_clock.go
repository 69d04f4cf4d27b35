package storeprobe

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters"
)

// observeOnClockTimeout is shorter than on a server, because no call waits in real time.
const observeOnClockTimeout = 20 * time.Second

// observeOn runs observe on the fake clock, where a sleep takes no real time.
func (o *observer) observeOn(ctx context.Context, clock adapters.FakeClock) error {
	ctx, cancel := context.WithTimeout(ctx, observeOnClockTimeout)
	defer cancel()
	o.hasFakeClock = true
	err := guarded(ctx, func(ctx context.Context) (err error) {
		clock.Alone(ctx, func(ctx context.Context) { err = o.observe(ctx) })
		return err
	})
	if ctx.Err() != nil {
		return fmt.Errorf("the store's first calls have not ended after %v on the fake clock. That clock cannot move while a goroutine of "+
			"the store waits for a lock, for I/O, or for a context or channel that was made outside open", observeOnClockTimeout)
	}
	return err
}

// chooseFakeTime checks that a sleep on the fake clock ends a claim and a DONE record. If the store does not follow that clock,
// the plans would report violations that are none.
func (o *observer) chooseFakeTime(ctx context.Context) error {
	o.age = func(by time.Duration) error {
		time.Sleep(by)
		return nil
	}
	const didNotEnd = "%s did not end on the fake clock. That is a bug, unless the store has a clock goroutine for its whole package, " +
		"which the fake clock does not move; then use InMemory, with a lease of at most %v and a TTL of at most %v"
	if o.checkAgedLease(ctx, 4*max(o.TTL, o.newCall().Lease, time.Hour)) != nil {
		return fmt.Errorf(didNotEnd, "a claim", longestRealLease, longestRealTTL)
	}
	if o.TTL > 0 && o.checkAgedTTL(ctx, time.Hour) != nil {
		ofJob := "If a job deletes expired records, set Prune to that job"
		if o.Prune != nil {
			ofJob = "Prune did not remove the record either"
		}
		return fmt.Errorf(didNotEnd+". %s", "a DONE record", longestRealLease, longestRealTTL, ofJob)
	}
	hasShortLease := 0 < o.Lease && o.Lease <= longestRealLease
	hasShortTTL := 0 < o.TTL && o.TTL <= longestRealTTL
	if !hasShortLease && !hasShortTTL && o.Contract.Precision == 0 { // many caches keep whole seconds
		o.Facts.Precision = time.Second
		o.Gaps = append(o.Gaps, "an error of up to a second in a lease, a release or a TTL; Contract.Precision states a finer unit")
	}
	o.Gaps = append(o.Gaps, "a call that overtakes the store's own goroutines: on the fake clock, they come to rest between two calls")
	return nil
}
