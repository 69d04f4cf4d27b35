package handlertest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file holds the workers back while the data is aged. An owner is a live worker whose job has failed. Its heartbeat may keep that job
// for ever, so it has to renew before any sweeper sees an old claim, as it would in real time.

// kindFilter selects kinds of requests. It runs under the mutex of [jobProfile].
type kindFilter func(kind string) bool

// freeze holds back each request of a background that is outside a transaction, and waits until the open ones have ended.
func (x *execution) freeze(ctx context.Context) (thaw func()) {
	set := func(to bool) {
		x.suite.jobs.mu.Lock()
		defer x.suite.jobs.mu.Unlock()
		x.isFrozen, x.ownersSend, x.agedAt = to, x.suite.jobs.isClaim, cmp.Or(x.agedAt, len(x.passed))
	}
	if set(true); x.suite.defersWork {
		x.parkOwners(ctx)
		x.Poll(ctx, func(w *timeout.Stopwatch) bool { return !x.holdsLocks() || w.Total > x.Group.Patience })
	}
	for _, b := range x.liveBackgrounds() {
		b.isAged.Store(b.Stop() == nil)
	}
	return func() { set(false) }
}

func (x *execution) letOwnersSend(kinds kindFilter) {
	x.suite.jobs.mu.Lock()
	defer x.suite.jobs.mu.Unlock()
	x.ownersSend = kinds
}

// parkOwners waits until each owner is held at another poll than its claim, because that poll may be its heartbeat.
func (x *execution) parkOwners(ctx context.Context) {
	began := time.Now()
	x.awaitOwners(ctx, func(b *background, _ string) bool { return b.heldAt.Before(began) })
	x.letOwnersSend(func(string) bool { return false })
}

// letOwnersRenew gives the owners the first turn on aged data. Their signs of life come first, because their other polls may be sweepers.
func (x *execution) letOwnersRenew(ctx context.Context) {
	known, began := &x.suite.jobs, time.Now()
	for _, kinds := range []kindFilter{known.isSignOfLife, func(kind string) bool { return !known.isClaim(kind) }} {
		x.letOwnersSend(kinds)
		x.awaitOwners(ctx, func(b *background, kind string) bool { return kinds(kind) && b.sent[kind].Before(began) })
	}
}

// awaitOwners waits while an owner owes one of its polls other than the claim, for two pauses of that poll at most. owes runs under the
// mutex of [jobProfile].
func (x *execution) awaitOwners(ctx context.Context, owes func(b *background, kind string) bool) {
	known, live := &x.suite.jobs, x.liveBackgrounds()
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		known.mu.Lock()
		defer known.mu.Unlock()
		for kind, every := range known.recurring() {
			if !known.isClaim(kind) && w.Total < 2*every+instance.DefaultPatience && slices.ContainsFunc(live, func(b *background) bool {
				return b.hasFailed() && !b.sent[kind].IsZero() && owes(b, kind) && !b.waitsIn(kind)
			}) {
				return false
			}
		}
		return true
	})
}
