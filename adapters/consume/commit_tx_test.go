package consume_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

// A heartbeat runs in real time, so its tests need a short lease.
const (
	shortLease    = time.Second
	outlastsLease = shortLease * 5 / 4
)

func commitTx(ctx context.Context, s shippedStore, c consume.Claim, work func(pgx.Tx) error) error {
	claim := postgres.Claim{Consumer: c.Consumer, MessageID: c.MessageID, Record: c.Record, Now: c.Now()}
	return s.store.(*postgres.Store).CommitTx(ctx, claim, work)
}

// slowCommit returns a handler whose transaction takes d, and then ends with failure.
func slowCommit(s shippedStore, d time.Duration, failure error) func(context.Context, consume.Claim) error {
	return func(ctx context.Context, c consume.Claim) error {
		return commitTx(ctx, s, c, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "select pg_sleep($1)", d.Seconds()); err != nil {
				return err
			}
			return failure
		})
	}
}

func TestCommitTxMayOutlastTheLease(t *testing.T) {
	t.Parallel()
	s := openPostgres(t)
	l := newLoop(t, s.store, consume.Options{Lease: shortLease, Heartbeat: shortLease / 4})
	result, err := l.DeliverCommitted(t.Context(), "m", slowCommit(s, outlastsLease, nil))
	want(t, result, err, model.ResultApplied)
}

func TestLongCommitTxIsBuriedWithItsError(t *testing.T) {
	t.Parallel()
	s := openPostgres(t)
	l := newLoop(t, s.store, consume.Options{Lease: shortLease, Heartbeat: shortLease / 4, BuryAfter: 1})
	result, err := l.DeliverCommitted(t.Context(), "m", slowCommit(s, outlastsLease, errBoom))
	want(t, result, err, model.ResultBuried, consume.ErrBuried, errBoom)
}

func TestHoldAtMostEndsHungCommitTx(t *testing.T) {
	t.Parallel()
	s := openPostgres(t)
	l := newLoop(t, s.store, consume.Options{Lease: shortLease, Heartbeat: shortLease / 4, HoldAtMost: shortLease})
	result, err := l.DeliverCommitted(t.Context(), "m", slowCommit(s, time.Minute, nil))
	want(t, result, err, model.ResultInFlight, consume.ErrClaimLost)
}

func TestHeartbeatResumesAfterRollback(t *testing.T) {
	t.Parallel()
	s := openPostgres(t)
	l := newLoop(t, s.store, consume.Options{Lease: shortLease, Heartbeat: shortLease / 4})
	result, err := l.DeliverCommitted(t.Context(), "m", func(ctx context.Context, c consume.Claim) error {
		if err := slowCommit(s, outlastsLease, errBoom)(ctx, c); !errors.Is(err, errBoom) {
			return err
		}
		for _, wait := range []time.Duration{0, outlastsLease} {
			time.Sleep(wait)
			result, err := l.Deliver(t.Context(), "m", working(0))
			want(t, result, err, model.ResultInFlight, consume.ErrInFlight)
		}
		return slowCommit(s, 0, nil)(ctx, c)
	})
	want(t, result, err, model.ResultApplied)
}
