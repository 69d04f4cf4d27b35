package pgtest_test

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// The handler writes the inbox row and the order in one transaction. Watch tells the kit where the effect is.
func Example() {
	t := exampleT // stands for the parameter of your test function
	const schema = `CREATE TABLE inbox (id text PRIMARY KEY); CREATE TABLE orders (n serial, event_id text)`
	db := pgtest.Database[*sql.DB](t, schema).Watch("orders", "SELECT count(*) FROM orders WHERE event_id = $1")
	scenarios.Test(t, db.Handler(func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			result, err := tx.ExecContext(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
			if err != nil {
				return err
			}
			inserted, err := result.RowsAffected()
			if err != nil || inserted == 0 {
				return err // nil for a duplicate
			}
			_, err = tx.ExecContext(ctx, "INSERT INTO orders (event_id) VALUES ($1)", m.ID)
			if err != nil {
				return err
			}
			return tx.Commit()
		}
	}))
}

// The inbox records the message in the transaction of its effect. The kit supplies that effect.
func Example_store() {
	t := exampleT // stands for the parameter of your test function
	db := pgtest.Database[*pgxpool.Pool](t, "CREATE TABLE inbox (key text PRIMARY KEY)")
	scenarios.Test(t, db.Store(func(pool *pgxpool.Pool) scenarios.Store {
		return scenarios.Inbox{
			Once: func(ctx context.Context, c scenarios.Call) (applied bool, err error) {
				err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
					result, err := tx.Exec(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", c.Key())
					if err != nil || result.RowsAffected() == 0 {
						return err // nil for a duplicate
					}
					applied = true
					return c.ApplyTx(ctx, tx) // in place of the handler's work
				})
				return applied, err
			},
			Forever: true,
		}
	}))
}
