package orders

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/scenarios"
)

// STUCK: a crashed worker keeps its claim forever.
func TestLocksNobodyTakesOver(t *testing.T) {
	withPgx(t, func(ctx context.Context, db *pgxpool.Pool, m scenarios.Message) error {
		return handleWith(ctx, NewLocks(db, 100*365*24*time.Hour), m)
	})
}

// LOST: nil acknowledges a message that another worker may still fail to handle.
func TestLocksBusyIsNil(t *testing.T) {
	withPgx(t, func(ctx context.Context, db *pgxpool.Pool, m scenarios.Message) error {
		if err := handleWith(ctx, NewLocks(db, scenarios.Lease), m); !errors.Is(err, ErrBusy) {
			return err
		}
		return nil
	})
}

// LOST: the status says done before the work is done.
func TestLocksCompleteBeforeWork(t *testing.T) {
	withPgx(t, func(ctx context.Context, db *pgxpool.Pool, m scenarios.Message) error {
		locks := NewLocks(db, scenarios.Lease)
		if mine, err := locks.Claim(ctx, m.ID); err != nil || !mine {
			return err
		}
		if err := locks.Complete(ctx, m.ID); err != nil {
			return err
		}
		return m.Apply(ctx)
	})
}

// DOUBLED: a worker releases the claim of the worker that took over.
func TestLocksReleaseOfAnyClaim(t *testing.T) {
	withPgx(t, func(ctx context.Context, db *pgxpool.Pool, m scenarios.Message) error {
		locks := NewLocks(db, scenarios.Lease)
		if mine, err := locks.Claim(ctx, m.ID); err != nil || !mine {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			_, _ = db.Exec(context.WithoutCancel(ctx), `DELETE FROM locks WHERE id = $1`, m.ID)
			return err
		}
		return locks.Complete(ctx, m.ID)
	})
}

// DOUBLED: the takeover forgets the status, so a message that is done can be claimed after the lease.
func TestLocksTakeOverDone(t *testing.T) {
	withPgx(t, func(ctx context.Context, db *pgxpool.Pool, m scenarios.Message) error {
		tag, err := db.Exec(ctx, `INSERT INTO locks VALUES ($1, 'working', '', now() + $2)
			ON CONFLICT (id) DO UPDATE SET status = 'working', until = now() + $2 WHERE locks.until < now()`, m.ID, scenarios.Lease)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			var status string
			if err := db.QueryRow(ctx, `SELECT status FROM locks WHERE id = $1`, m.ID).Scan(&status); err != nil || status == "done" {
				return err
			}
			return ErrBusy
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		_, err = db.Exec(context.WithoutCancel(ctx), `UPDATE locks SET status = 'done' WHERE id = $1`, m.ID)
		return err
	})
}

func handleWith(ctx context.Context, locks *Locks, m scenarios.Message) error {
	if mine, err := locks.Claim(ctx, m.ID); err != nil || !mine {
		return err
	}
	if err := m.Apply(ctx); err != nil {
		_ = locks.Release(ctx, m.ID)
		return err
	}
	return locks.Complete(ctx, m.ID)
}
