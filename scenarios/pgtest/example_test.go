package pgtest_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// The handler writes the inbox row and the order in one transaction. Watch tells the kit where the effect is.
func Example() {
	// Paste this file, and rename testOrderHandler to TestOrderHandler, so that go test runs it.
}

func testOrderHandler(t *testing.T) {
	scenarios.MustRun(t)
	const schema = `CREATE TABLE inbox (id text PRIMARY KEY); CREATE TABLE orders (n serial, event_id text)`
	db := pgtest.Database[*pgxpool.Pool](t, schema).Watch("orders", `SELECT count(*) FROM orders WHERE event_id = $1`)
	scenarios.Test(t, db.Handler(func(pool *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				result, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
				if err != nil || result.RowsAffected() == 0 {
					return err // nil for a duplicate
				}
				_, err = tx.Exec(ctx, `INSERT INTO orders (event_id) VALUES ($1)`, m.ID)
				return err
			})
		}
	}))
}
