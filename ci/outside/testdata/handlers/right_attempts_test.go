package orders

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
)

func TestAttempts(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		spent, err := Spent(ctx, rdb, m.ID)
		if err != nil {
			return err
		}
		if spent { // the message goes to the dead letters
			m.PutAside()
			return rdb.RPush(ctx, "dead letters", m.Body).Err()
		}
		return handleOnce(ctx, Dedup{rdb, scenarios.Lease}, "claim:"+m.ID, m)
	})
}
