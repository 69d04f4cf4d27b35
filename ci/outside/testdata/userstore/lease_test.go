package dedup

import (
	"context"
	"errors"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
	"github.com/redis/go-redis/v9"
)

func TestLease(t *testing.T) {
	errLocked := errors.New("another worker has the lock")
	scenarios.Test(t, redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
		return scenarios.ByClaim[string]{Lease: Lease, Forever: true, ErrBusy: errLocked,
			Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
				token, granted, err := Acquire(ctx, r, c.Key())
				if err != nil {
					return "", false, err
				}
				done, err := r.Exists(ctx, "done:"+c.Key()).Result()
				switch {
				case err != nil, done > 0:
					return "", false, err
				case !granted:
					return "", false, errLocked
				}
				return token, true, nil
			},
			CompleteByKey: func(ctx context.Context, c scenarios.Call) error { return r.Set(ctx, "done:"+c.Key(), "", 0).Err() },
			Release:       func(ctx context.Context, c scenarios.Call, token string) error { return Unlock(ctx, r, c.Key(), token) },
		}
	}), scenarios.Accept(scenarios.LateWorker, "the work ends long before the lease"))
}
