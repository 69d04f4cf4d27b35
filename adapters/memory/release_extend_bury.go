package memory

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Release gives the claim back. Another worker can claim the message from visibleAt on, or at once if visibleAt is
// zero. Until then Begin refuses it, and returns visibleAt as LeaseUntil together with the reason.
//
// Release works after the end of the lease too, if no other worker took over. The owner can release again, and the last
// call counts. Every other call with this claim returns [model.ErrFenced], so that a late heartbeat cannot take the
// claim back.
func (h *Handle) Release(ctx context.Context, consumer, messageID string, claim model.Record, now, visibleAt time.Time, reason string) error {
	const op = "release"
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	if visibleAt.IsZero() {
		visibleAt = now
	}
	return errs.Wrap(op, h.space.release(key{consumer, messageID}, claim.Token, wallTime(now), wallTime(visibleAt), reason))
}

// Extend moves the end of the lease to now+lease and returns the record. It works after the end of the lease too, if no
// other worker took over. It never shortens a lease, because a heartbeat can arrive late. UpdatedAt does not change.
func (h *Handle) Extend(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	const op = "extend"
	if err := checkLease(ctx, op, consumer, messageID, now, lease); err != nil {
		return model.Record{}, err
	}
	r, err := h.space.extend(key{consumer, messageID}, claim.Token, wallTime(now).Add(lease))
	return r, errs.Wrap(op, err)
}

// Bury turns the message into a dead letter: its state becomes DEAD, and Begin refuses it with the reason. It works
// after the end of the lease too, if no other worker took over. Neither Prune nor Complete changes a dead letter. The
// owner can repeat the call, and the first reason stays.
func (h *Handle) Bury(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, reason string) error {
	const op = "bury"
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	return errs.Wrap(op, h.space.bury(key{consumer, messageID}, claim.Token, wallTime(now), reason))
}

// Replay reopens a dead letter. The message can be claimed at once. It keeps its attempts and loses its reason, and
// every earlier claim becomes stale. Replay returns [model.ErrNotFound] without a record, and [model.ErrRefused] if the
// record is not a dead letter, for example because it was already replayed.
func (h *Handle) Replay(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "replay"
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	return errs.Wrap(op, h.space.replay(key{consumer, messageID}, wallTime(now)))
}
