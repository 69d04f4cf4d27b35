package found_test

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
)

// underLock does the work of a message under a lock, and marks the message as done before it releases the lock. This is
// correct if only one worker has the lock.
func underLock(rdb *redis.Client, lock func(ctx context.Context, name string) (unlock func(), err error)) scenarios.Handler {
	return func(ctx context.Context, m scenarios.Message) error {
		unlock, err := lock(ctx, "lock:"+m.ID)
		if err != nil {
			return err
		}
		defer unlock()
		return workOnce(ctx, rdb, m)
	}
}

func workOnce(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
	if done, err := rdb.Exists(ctx, "done:"+m.ID).Result(); err != nil || done > 0 {
		return err
	}
	if err := m.Apply(ctx); err != nil {
		return err
	}
	return rdb.Set(context.WithoutCancel(ctx), "done:"+m.ID, "", 24*time.Hour).Err()
}
