package memory

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/adapters/internal/claimtrace"
	"github.com/effectonce/effectonce/adapters/internal/storeerror"
	"github.com/effectonce/effectonce/model"
)

// Handle is one worker's access to a [Space]. It is a [model.Store] and implements every optional interface of the
// model.
//
// No method blocks, so a context matters only if it is already cancelled. Then the call changes nothing, and the error
// proves it ([model.NoEffect]). Invalid input returns [model.ErrRefused]: an empty consumer, message ID or nonce, a
// zero now, or a lease of zero or less.
type Handle struct{ space *Space }

var (
	_ model.Store           = (*Handle)(nil)
	_ model.Rebeginner      = (*Handle)(nil)
	_ model.Fencer          = (*Handle)(nil)
	_ model.EffectCommitter = (*Handle)(nil)
	_ model.ResultKeeper    = (*Handle)(nil)
	_ model.Releaser        = (*Handle)(nil)
	_ model.Extender        = (*Handle)(nil)
	_ model.DeadLetterer    = (*Handle)(nil)
	_ model.Reader          = (*Handle)(nil)
)

// Begin claims a message. See [model.Store].
func (h *Handle) Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if err := checkLease(ctx, "begin", consumer, messageID, now, lease); err != nil {
		return model.Record{}, false, err
	}
	r, claimed, reopened := h.space.begin(key{consumer, messageID}, "", wallTime(now), lease)
	claimtrace.ReportOrigin(ctx, reopened)
	return r, claimed, nil
}

// BeginAs is Begin with a nonce that identifies one delivery. See [model.Rebeginner].
func (h *Handle) BeginAs(ctx context.Context, consumer, messageID, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if err := checkLease(ctx, "begin as", consumer, messageID, now, lease); err != nil {
		return model.Record{}, false, err
	}
	if nonce == "" {
		return model.Record{}, false, errs.Refused("begin as", "the nonce is empty")
	}
	r, claimed, reopened := h.space.begin(key{consumer, messageID}, nonce, wallTime(now), lease)
	claimtrace.ReportOrigin(ctx, reopened)
	return r, claimed, nil
}

// Complete marks a message as DONE, no matter which worker holds the claim, and even after a release. If the message is
// already DONE, Complete returns nil and keeps UpdatedAt. It returns [model.ErrNotFound] without a record, and
// [model.ErrFenced] for a dead letter.
func (h *Handle) Complete(ctx context.Context, consumer, messageID string, now time.Time) error {
	if err := checkInput(ctx, "complete", consumer, messageID, now); err != nil {
		return err
	}
	return errs.Wrap("complete", h.space.complete(key{consumer, messageID}, wallTime(now)))
}

// CompleteClaim marks a message as DONE if claim is current. It works after the end of the lease too, if no other
// worker took over. See [model.Fencer]. Without a record it returns [model.ErrNotFound].
func (h *Handle) CompleteClaim(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time) error {
	if err := checkInput(ctx, "complete claim", consumer, messageID, now); err != nil {
		return err
	}
	return errs.Wrap("complete claim", h.space.completeClaim(key{consumer, messageID}, claim.Token, wallTime(now), outcome{}))
}

// CommitEffect is CompleteClaim that also writes the effect to the ledger, in the same step. If the message is already
// DONE, it writes no second effect. See [model.EffectCommitter].
func (h *Handle) CommitEffect(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, effect model.Effect) error {
	if err := checkInput(ctx, "commit effect", consumer, messageID, now); err != nil {
		return err
	}
	return errs.Wrap("commit effect", h.space.completeClaim(key{consumer, messageID}, claim.Token, wallTime(now), outcome{effect: &effect}))
}

// CompleteResult is CompleteClaim that also stores a copy of result. A nil result and an empty result stay different.
// If the message is already DONE, the stored result does not change, even if there is none. See [model.ResultKeeper].
func (h *Handle) CompleteResult(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, result []byte) error {
	const op = "complete result"
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	return errs.Wrap(op, h.space.completeClaim(key{consumer, messageID}, claim.Token, wallTime(now), outcome{result: result}))
}

// Prune deletes every DONE record last updated before the given time, and returns how many it deleted. It scans in
// batches, and other calls are served in between. A record that becomes DONE during the call may stay.
func (h *Handle) Prune(ctx context.Context, before time.Time) (int, error) {
	if err := errs.CheckContext(ctx, "prune"); err != nil {
		return 0, err
	}
	return h.space.prune(wallTime(before)), nil
}

// Lookup returns the record without changing it. It returns false if there is none.
func (h *Handle) Lookup(ctx context.Context, consumer, messageID string) (model.Record, bool, error) {
	if err := errs.CheckContext(ctx, "lookup"); err != nil {
		return model.Record{}, false, err
	}
	if err := errs.CheckKey("lookup", consumer, messageID); err != nil {
		return model.Record{}, false, err
	}
	r, found := h.space.lookup(key{consumer, messageID})
	return r, found, nil
}

func checkLease(ctx context.Context, op, consumer, messageID string, now time.Time, lease time.Duration) error {
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	if lease <= 0 {
		return errs.Refused(op, "the lease is not positive")
	}
	return nil
}

func checkInput(ctx context.Context, op, consumer, messageID string, now time.Time) error {
	if err := errs.CheckContext(ctx, op); err != nil {
		return err
	}
	if now.IsZero() {
		return errs.Refused(op, "now is zero")
	}
	return errs.CheckKey(op, consumer, messageID)
}

const errs storeerror.Package = "memory"

// wallTime drops the monotonic clock reading, so that times are compared by the wall clock, like in every other store.
func wallTime(t time.Time) time.Time { return t.Round(0) }
