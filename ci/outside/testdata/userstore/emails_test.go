package orders

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
	"github.com/redis/go-redis/v9"
)

func TestEmails(t *testing.T) {
	scenarios.Test(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			before, err := rdb.SetArgs(ctx, m.ID, "claimed", redis.SetArgs{Mode: "NX", Get: true, TTL: scenarios.Lease}).Result()
			if before == "done" {
				return nil // a duplicate
			}
			if err != redis.Nil { // Nil: there was nothing, so this worker has the message now
				return errors.Join(err, errors.New("another worker has the message"))
			}
			if err := m.Apply(ctx); err != nil { // in place of sending the e-mail
				return err
			}
			return rdb.Set(context.WithoutCancel(ctx), m.ID, "done", 24*time.Hour).Err()
		}
	}))
}
