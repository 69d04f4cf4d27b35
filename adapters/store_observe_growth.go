package adapters

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file looks for growth that no answer shows: an index that is never cleaned, or a row that goes only when its key comes again.

const (
	// growthMessages is more than the calls that follow them can add.
	growthMessages = 16
	// growthTurns of half a TTL each outlast what [model.Contract.ExpiresLate] allows.
	growthTurns = 7
	// patientTurns are for a cleaner that runs at every hundredth message.
	patientTurns = 300
)

// observeGrowth completes some messages, and lets the store forget them. It notes a table or key that has kept an entry for each.
// That is no violation, because a job that the test does not know may remove them.
func (o *observer) observeGrowth(ctx context.Context) error {
	now := o.nowAfter(time.Now(), 2*(o.newCall().lease+time.Hour)+4*o.ttl)
	kept, err := o.fill(ctx, now)
	for turn := 0; turn < growthTurns && len(kept) > 0 && err == nil; turn++ {
		now = o.passFrom(now, o.ttl/2)
		err = o.forgetShrinking(ctx, now, kept)
	}
	if len(kept) > 0 && err == nil {
		err = o.awaitCleaner(ctx, now, kept)
	}
	if err == nil {
		o.grows = slices.Sorted(maps.Keys(kept))
	}
	return err
}

// fill handles the messages, and returns the sizes of the tables and keys that have got an entry for each.
func (o *observer) fill(ctx context.Context, now time.Time) (map[string]int, error) {
	before, err := o.size()
	if err != nil {
		return nil, err
	}
	for range growthMessages {
		o.handleNew(ctx, now)
	}
	kept, err := o.size()
	maps.DeleteFunc(kept, func(name string, n int) bool { return n < before[name]+growthMessages })
	return kept, err
}

// forgetShrinking prunes, and handles one more message. It removes from sizes what has not grown by that.
func (o *observer) forgetShrinking(ctx context.Context, now time.Time, sizes map[string]int) error {
	if o.prune != nil {
		_, _ = o.prune(ctx, now.Add(time.Minute))
	}
	o.handleNew(ctx, now)
	left, err := o.size()
	for name, n := range sizes {
		sizes[name] = left[name]
		if left[name] <= n {
			delete(sizes, name)
		}
	}
	return err
}

// awaitCleaner gives a cleaner that limits its own rate its chances: months pass, a new worker begins, and many messages come.
func (o *observer) awaitCleaner(ctx context.Context, now time.Time, sizes map[string]int) error {
	if o.skipsTime() {
		now = o.passFrom(now, farthestAgeing)
	}
	fresh, err := o.reopen()
	if err != nil {
		return err
	}
	defer fresh.end()
	defer func(first *functions) { o.functions = first }(o.functions)
	o.functions = fresh
	for turn := 0; turn < patientTurns && len(sizes) > 0 && err == nil; turn++ {
		err = o.forgetShrinking(ctx, now, sizes)
		now = o.nowAfter(now, time.Second)
	}
	return err
}

// passFrom lets time pass by the clock that decides, and returns the time for the next calls.
func (o *observer) passFrom(now time.Time, d time.Duration) time.Time {
	if o.facts.Clock == model.ServerClock {
		o.pass(d)
	}
	return o.nowAfter(now, d)
}

// nowAfter skips ahead only if the store goes by Call.Now.
func (o *observer) nowAfter(now time.Time, d time.Duration) time.Time {
	if o.facts.Clock == model.ServerClock {
		return time.Now()
	}
	return now.Add(d)
}

func (o *observer) handleNew(ctx context.Context, now time.Time) {
	c := o.newCall()
	c.now = now
	o.handle(ctx, c)
}
