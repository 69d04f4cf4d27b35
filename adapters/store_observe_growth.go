package adapters

import (
	"context"
	"fmt"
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
)

// observeGrowth completes some messages, and lets the store forget them. It notes a table or key that has kept an entry for each.
// That is no violation, because a job that the test does not know may remove them.
func (o *observer) observeGrowth(ctx context.Context) error {
	before, err := o.size()
	if err != nil {
		return err
	}
	now := o.nowAfter(time.Now(), 2*(o.newCall().lease+time.Hour)+4*o.ttl)
	for range growthMessages {
		o.handleNew(ctx, now)
	}
	kept, err := o.size()
	maps.DeleteFunc(kept, func(name string, n int) bool { return n < before[name]+growthMessages })
	for turn := 0; turn < growthTurns && len(kept) > 0 && err == nil; turn++ {
		if o.facts.Clock == model.ServerClock {
			o.pass(o.ttl / 2)
		}
		now = o.nowAfter(now, o.ttl/2)
		if o.prune != nil {
			_, _ = o.prune(ctx, now.Add(time.Minute))
		}
		o.handleNew(ctx, now)
		var left map[string]int
		left, err = o.size()
		maps.DeleteFunc(kept, func(name string, n int) bool { return left[name] < n })
	}
	if len(kept) > 0 && err == nil {
		o.grows = fmt.Sprintf("%q", slices.Sorted(maps.Keys(kept)))
	}
	return err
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
