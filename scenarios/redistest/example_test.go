package redistest_test

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// One script marks the message and counts the order. On Redis, the query of a watch is a command.
func Example() {
	t := exampleT // stands for the parameter of your test function
	const once = `if redis.call("SET", KEYS[1], 1, "NX", "EX", 86400) then redis.call("INCR", KEYS[2]) end return 1`
	db := redistest.Database(t).Watch("orders", "GET orders")
	scenarios.Test(t, db.Handler(func(client *redis.Client) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return client.Eval(ctx, once, []string{"done:" + m.ID, "orders"}).Err()
		}
	}))
}

// SET NX marks the message before the work. A crash between the two loses the message, so the test has to accept that risk.
func Example_store() {
	t := exampleT // stands for the parameter of your test function
	const window = 24 * time.Hour
	risk := scenarios.Accept(scenarios.CrashBlocksMessage, "a lost notification is better than a second one")
	scenarios.Test(t, redistest.Database(t).Store(func(client *redis.Client) scenarios.Store {
		return scenarios.Marker{
			Mark: func(ctx context.Context, c scenarios.Call) (isNew bool, err error) {
				return client.SetNX(ctx, c.Key(), 1, window).Result()
			},
			TTL: window,
		}
	}), risk)
}
