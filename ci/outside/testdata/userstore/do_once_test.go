package dedup

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
	"github.com/redis/go-redis/v9"
)

func TestDoOnce(t *testing.T) {
	scenarios.MustRun(t)
	scenarios.Test(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		return scenarios.Idempotent(func(ctx context.Context, key string, work scenarios.Work) ([]byte, error) {
			return nil, DoOnce(ctx, rdb, key, func(ctx context.Context) error {
				_, err := work.Run(ctx)
				return err
			})
		})
	}), scenarios.Complete())
}
