package processtest_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/processtest"
)

// Each worker is a Flask server with its own port and DSN. The kit delivers a message as a webhook.
func Example() {
	// Paste this file, and rename testOrderService to TestOrderService, so that go test runs it.
}

func testOrderService(t *testing.T) {
	const schema = `CREATE TABLE inbox (id text PRIMARY KEY); CREATE TABLE orders (n serial, event_id text)`
	db := pgtest.Database[string](t, schema).Watch("orders", `SELECT count(*) FROM orders WHERE event_id = $1`)
	scenarios.Test(t, db.Service(func(alive context.Context, dsn string) scenarios.Handler {
		app := processtest.Serve(alive, func(port string) processtest.Command {
			return processtest.Command{Args: []string{"python3", "testdata/app.py"}, Env: []string{"DATABASE_URL=" + dsn, "PORT=" + port}}
		})
		return scenarios.Webhook(app, func(m scenarios.Message) *http.Request {
			return httptest.NewRequest("POST", "/paid?id="+m.ID, nil)
		})
	}))
}
