package storeprobe

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// This file looks for growth that no answer shows: an index that is never cleaned, or a row that goes only when its key comes again.

const (
	// growthMessages is the number of messages that the store has to forget. It exceeds what the later rounds add.
	growthMessages = 16
	// growthRounds of half a TTL each outlast what [model.Contract.ExpiresLate] allows.
	growthRounds = 7
	// cleanerRounds are enough for a cleaner that runs at every hundredth message.
	cleanerRounds = 300
)

// observeSize looks for growth if it can, and notes what remains unchecked.
func (o *observer) observeSize(ctx context.Context) {
	switch {
	case o.Forever && o.Facts.Cap == 0 && !o.SkipsPrune:
		o.Gaps = append(o.Gaps, "Forever: a store that keeps each DONE message grows without limit")
	case !o.canObserveGrowth() || o.observeGrowth(ctx) != nil:
		o.Gaps = append(o.Gaps, "the store's size: data that no answer shows, such as an index of all keys, may grow for ever")
	default:
		o.Gaps = append(o.Gaps, "the store's size after failures, and inside a value or a key with a TTL")
	}
}

// canObserveGrowth reports whether the kit can measure the store's data, and can wait until the store forgets a message.
func (o *observer) canObserveGrowth() bool {
	if o.size == nil || o.Forever || o.JobIsIdle {
		return false
	}
	return o.reachesTTL()
}

// observeGrowth completes some messages, and lets the store forget them. It notes a table or key that has kept an entry for each.
// That is no violation, because a job that the test does not know may remove them.
func (o *observer) observeGrowth(ctx context.Context) error {
	started := time.Now()
	lease := o.newCall().Lease
	now := o.nowAfter(started, 2*(lease+time.Hour)+4*o.TTL)
	growing, err := o.fill(ctx, now)
	if err != nil {
		return err
	}
	for round := 0; round < growthRounds && len(growing) > 0; round++ {
		now = o.passFrom(now, o.TTL/2)
		if err := o.pruneAndRemeasure(ctx, now, growing); err != nil {
			return err
		}
	}
	if len(growing) > 0 {
		if err := o.awaitCleaner(ctx, now, growing); err != nil {
			return err
		}
	}
	o.Grows = slices.Sorted(maps.Keys(growing))
	return nil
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
	growing, err := o.size()
	maps.DeleteFunc(growing, func(name string, n int) bool { return n < before[name]+growthMessages })
	return growing, err
}

// pruneAndRemeasure prunes, and handles one more message. It updates sizes, and removes each table or key that has not grown.
func (o *observer) pruneAndRemeasure(ctx context.Context, now time.Time, sizes map[string]int) error {
	if o.Prune != nil {
		_, _ = o.Prune(ctx, now.Add(time.Minute))
	}
	o.handleNew(ctx, now)
	after, err := o.size()
	for name, before := range sizes {
		if after[name] > before {
			sizes[name] = after[name]
		} else {
			delete(sizes, name)
		}
	}
	return err
}

// awaitCleaner triggers a cleaner that runs only now and then: months pass, a new worker starts, and many messages come.
func (o *observer) awaitCleaner(ctx context.Context, now time.Time, sizes map[string]int) error {
	if o.skipsTime() {
		now = o.passFrom(now, farthestAgeing)
	}
	fresh, err := o.reopen()
	if err != nil {
		return err
	}
	if !o.isInMemory { // otherwise it is the same store
		defer fresh.CloseStore()
	}
	original := o.Functions
	o.Functions = fresh
	defer func() { o.Functions = original }()
	for round := 0; round < cleanerRounds && len(sizes) > 0; round++ {
		if err := o.pruneAndRemeasure(ctx, now, sizes); err != nil {
			return err
		}
		now = o.nowAfter(now, time.Second)
	}
	return nil
}

// passFrom lets time pass by the clock that decides, and returns the time for the next calls.
func (o *observer) passFrom(now time.Time, d time.Duration) time.Time {
	if o.Facts.Clock == model.ServerClock {
		o.passTime(d)
	}
	return o.nowAfter(now, d)
}

// nowAfter skips ahead only if the store goes by Call.Now.
func (o *observer) nowAfter(now time.Time, d time.Duration) time.Time {
	if o.Facts.Clock == model.ServerClock {
		return time.Now()
	}
	return now.Add(d)
}

// handleNew claims and completes a new message.
func (o *observer) handleNew(ctx context.Context, now time.Time) (_ storefuncs.Call, isDone bool) {
	c := o.newCall()
	c.Now = now
	return c, o.claimAndComplete(ctx, c)
}
