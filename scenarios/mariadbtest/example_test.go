package mariadbtest_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

// The unique key of the order refuses a duplicate. Watch tells the kit where the effect is.
func Example() {
	// Paste this file, and rename testOrderHandler to TestOrderHandler, so that go test runs it.
}

func testOrderHandler(t *testing.T) {
	const schema = `CREATE TABLE orders (n serial, event_id varchar(64) UNIQUE)`
	db := mariadbtest.Database[*sql.DB](t, schema).Watch("orders", `SELECT count(*) FROM orders WHERE event_id = $1`)
	scenarios.Test(t, db.Handler(func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			_, err := db.ExecContext(ctx, `INSERT INTO orders (event_id) VALUES (?) ON DUPLICATE KEY UPDATE n = n`, m.ID)
			return err
		}
	}))
}
