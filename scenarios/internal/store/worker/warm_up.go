package worker

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The messages of a warm-up are older than any instant of a plan, so that a plan's Prune and the warm-up's Prune do not
// meet each other's records.
const (
	warmUpConsumer = "effectonce warm-up"
	warmUpAge      = 1000 * 24 * time.Hour
)

// WarmUp makes each of the calls once, on messages of its own. Some stores connect, prepare a statement or load a script
// in their first call. Without a warm-up, the k-th request of a call would be another one on a new handle, and a plan
// would not fail again in the same way.
//
// The answers do not matter here. number makes the message ids unique.
func (h *Handle) WarmUp(ctx context.Context, number int, needed func(model.Kind) bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout.OfCall)
	defer cancel()
	if h.process != nil {
		h.process.warmUp(ctx, number)
		return
	}
	now := plan.Epoch.Add(-warmUpAge)
	switch id := fmt.Sprintf("w%d %d", h.worker, number); {
	case h.Store == nil && h.prunesWarmUps():
	case h.Inbox != nil:
		_, _ = h.Inbox.ApplyOnce(ctx, warmUpConsumer, id, now, warmUpEffect(id))
		if h.NeedsClaim { // database/sql pings before the second use of a connection, and a black hole would swallow only that
			_, _ = h.Inbox.ApplyOnce(ctx, warmUpConsumer, id, now, warmUpEffect(id))
		}
	case h.Consumer != nil:
		_ = h.deliverWarmUp(ctx, id, now)
	default:
		h.warmUpStore(ctx, id, now, needed)
	}
	if h.Reader != nil && needed(model.Lookup) {
		_, _, _ = h.Reader.Lookup(ctx, warmUpConsumer, "w")
	}
	for range warmUpPrunes {
		if !h.prunesInWarmUp() {
			return
		}
		if n, err := h.Pruner.Prune(ctx, h.cutOff(now)); n == 0 && err == nil || ctx.Err() != nil {
			return // the plan's own Prune would count what is left
		}
	}
}

// prunesInWarmUp is false for a clean-up job, which may ignore its cut-off. It would remove the plan's records behind its back.
func (h *Handle) prunesInWarmUp() bool {
	isJob := h.NeedsClaim && h.target.Contract.Retention == model.ByItself
	return h.Pruner != nil && !isJob
}

// cutOff removes the records of a warm-up, and never one of a plan. A store may purge abandoned claims, too.
func (h *Handle) cutOff(now time.Time) time.Time {
	if h.target.Contract.Clock == model.ServerClock {
		return time.Unix(0, 0).Add(24 * time.Hour) // the records carry the server's time and are as young as the plan's
	}
	return now.Add(h.LeaseOr(time.Hour) + time.Hour)
}

// warmUpPrunes is enough for a store whose Prune removes few records at a time, or sometimes fails.
const warmUpPrunes = 10

// Ping makes one call on a message of its own and returns its error. number makes the message id unique.
func (h *Handle) Ping(ctx context.Context, number int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout.OfCall)
	defer cancel()
	id, now := fmt.Sprintf("after a crash %d", number), plan.Epoch.Add(-warmUpAge)
	switch {
	case h.Store != nil:
		if _, _, err = h.Store.Begin(ctx, warmUpConsumer, id, now, time.Second); !h.target.Contract.PurgesFailed {
			return err
		}
	case h.prunesWarmUps():
		return nil
	case h.Inbox != nil:
		_, err = h.Inbox.ApplyOnce(ctx, warmUpConsumer, id, now, warmUpEffect(id))
	case h.Consumer != nil:
		err = h.deliverWarmUp(ctx, id, now)
	}
	if err == nil && h.prunesInWarmUp() { // the plan's own Prune must not count the record
		_, _ = h.Pruner.Prune(ctx, h.cutOff(now))
	}
	return err
}

// deliverWarmUp sets the handle's clock for one message, because a consumer has no other clock.
func (h *Handle) deliverWarmUp(ctx context.Context, id string, now time.Time) error {
	before := h.clock.Load()
	if !h.target.RealTime() {
		h.clock.Store(now.UnixNano())
	}
	defer h.clock.Store(before)
	_, err := h.Consumer.Deliver(ctx, model.Message{Consumer: warmUpConsumer, ID: id, Delivery: 1, Effect: warmUpEffect(id)})
	return err
}

func (h *Handle) warmUpStore(ctx context.Context, id string, now time.Time, needed func(model.Kind) bool) {
	begin := func(how string) (string, model.Record) {
		r, _, _ := h.Store.Begin(ctx, warmUpConsumer, id+" "+how, now, time.Hour)
		return id + " " + how, r
	}
	toComplete := func(claimed string) string {
		if h.target.Contract.Clock == model.ServerClock && h.Pruner != nil { // a DONE record would carry the server's time
			return claimed + " absent"
		}
		return claimed
	}
	key, r := begin("by key")
	if h.target.Contract.ClaimIsMark { // like an inbox, it may have no further request that gets past the ping
		begin("by key")
	}
	if needed(model.Complete) && !h.Lacks(model.Complete) && (!h.NeedsClaim || toComplete(key) == key) {
		_ = h.Store.Complete(ctx, warmUpConsumer, toComplete(key), now)
	}
	if h.Fencer != nil && needed(model.CompleteClaim) {
		key, r = begin("by claim")
		_ = h.Fencer.CompleteClaim(ctx, warmUpConsumer, toComplete(key), r, now)
	}
	if h.Committer != nil && h.target.Effects != nil && needed(model.CommitEffect) {
		key, r = begin("with effect")
		_ = h.Committer.CommitEffect(ctx, warmUpConsumer, toComplete(key), r, now, warmUpEffect(key))
	}
	if h.Rebeginner != nil && needed(model.BeginAs) {
		_, _, _ = h.Rebeginner.BeginAs(ctx, warmUpConsumer, key, "warm-up", now, time.Hour)
	}
}

func warmUpEffect(id string) model.Effect {
	return model.Effect{ID: "warm-up " + id, Account: "warm-up"}
}
