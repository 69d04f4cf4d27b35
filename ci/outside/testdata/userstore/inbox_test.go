package dedup

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func TestInbox(t *testing.T) {
	scenarios.Test(t, pgtest.Database[*pgxpool.Pool](t, InboxTable).Store(func(pool *pgxpool.Pool) scenarios.Store {
		return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
			return Once(ctx, pool, c.Key(), func(tx pgx.Tx) error { return c.ApplyTx(ctx, tx) })
		}}
	}))
}
