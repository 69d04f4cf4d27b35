package orders

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestLocks(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, pgtest.Handler(t, locksSchema, func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			locks := NewLocks(db, scenarios.Lease) // each delivery is an owner of its own
			if mine, err := locks.Claim(ctx, m.ID); err != nil || !mine {
				return err
			}
			if err := m.Apply(ctx); err != nil {
				_ = locks.Release(ctx, m.ID)
				return err
			}
			return locks.Complete(ctx, m.ID)
		}
	}))
}
