package adapters

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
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
	if len(kept) == 0 || err != nil {
		return err
	}
	names := fmt.Sprintf("%q", slices.Sorted(maps.Keys(kept)))
	if o.skipsPrune(ctx) {
		o.gaps = append(o.gaps, "the size of "+names+": Prune returned without asking the server, as a cleaner does that limits its own rate")
		return nil
	}
	o.grows = names
	return nil
}

// fill handles the messages, and returns the sizes of the store's own tables and keys that have got an entry for each.
func (o *observer) fill(ctx context.Context, now time.Time) (map[string]int, error) {
	before, err := o.size()
	if err != nil {
		return nil, err
	}
	first := o.newCall()
	first.now = now
	claim, granted, _, _ := o.ask(ctx, first)
	claimed, err := o.size()
	if err != nil {
		return nil, err
	}
	if granted {
		_ = o.finish(ctx, first, claim) // the plans report an error
	}
	for range growthMessages - 1 {
		o.handleNew(ctx, now)
	}
	kept, err := o.size()
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		isOfClaim := !o.isInbox && claimed[name] > before[name]
		switch {
		case kept[name] < before[name]+growthMessages:
			delete(kept, name)
		case !isOfClaim && !o.mayHoldID(name, first.id):
			delete(kept, name)
			o.gaps = append(o.gaps, fmt.Sprintf("the size of %q: its rows have no message id, so they count as business data", name))
		}
	}
	return kept, err
}

// mayHoldID is false of a table without the id, as text or as bytes. A completion may write such a table, and no Prune should touch it.
func (o *observer) mayHoldID(table, id string) bool {
	rows, err := o.table(table)
	if err != nil || len(rows.Values) == 0 {
		return true // it is a key of Redis, or the kit cannot read it
	}
	hasID := func(value string) bool {
		return strings.Contains(value, id) || strings.Contains(strings.ToLower(value), hex.EncodeToString([]byte(id)))
	}
	return slices.ContainsFunc(slices.Concat(rows.Values...), hasID)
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

// skipsPrune reports whether Prune sends no request. It then succeeds with a context that has ended, although a claim fails.
func (o *observer) skipsPrune(ctx context.Context) bool {
	if o.prune == nil {
		return false
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, _, _, claimFails := o.ask(ended, o.newCall())
	_, pruneFails := o.prune(ended, time.Now())
	return claimFails != nil && pruneFails == nil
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
