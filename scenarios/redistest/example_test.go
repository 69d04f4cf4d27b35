package redistest_test

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// One script marks the message and counts the order. On Redis, the query of a watch is a command.
func Example() {
	// Paste this file, and rename testOrderHandler to TestOrderHandler, so that go test runs it.
}

func testOrderHandler(t *testing.T) {
	scenarios.MustRun(t)
	const once = `if redis.call("SET", KEYS[1], 1, "NX", "EX", 86400) then redis.call("INCR", KEYS[2]) end return 1`
	db := redistest.Database(t).Watch("orders", "GET orders")
	scenarios.Test(t, db.Handler(func(client *redis.Client) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return client.Eval(ctx, once, []string{"done:" + m.ID, "orders"}).Err()
		}
	}))
}
