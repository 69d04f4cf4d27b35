package dedup

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
	"github.com/redis/go-redis/v9"
)

func TestResponses(t *testing.T) {
	scenarios.Test(t, redistest.Database(t).Store(func(client *redis.Client) scenarios.Store {
		s := Responses{client}
		return scenarios.ByKey{Lease: Lease, TTL: TTL, ErrBusy: ErrInFlight, // 30 s and 24 hours
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				response, locked, err := s.Lock(ctx, c.Key())
				c.Replay(response)
				return locked, err
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return s.Save(ctx, c.Key(), c.Result()) },
			Release:  func(ctx context.Context, c scenarios.Call) error { return s.Unlock(ctx, c.Key()) },
		}
	}),
		scenarios.Accept(scenarios.LateWorker, "handlers time out after 10 s"),
		scenarios.Accept(scenarios.ReleaseAfterComplete, "the middleware unlocks only if it saves nothing"))
}
