package redistest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

var errBusy = errors.New("another worker has the message")

// claims is a dedup table in Redis: a claim with a lease, and DONE for a day.
type claims struct {
	rdb   *redis.Client
	lease time.Duration
}

func (c claims) claim(ctx context.Context, id, owner string) (mine bool, err error) {
	ok, err := c.rdb.SetNX(ctx, id, owner, c.lease).Result()
	if ok || err != nil {
		return ok, err
	}
	state, err := c.rdb.Get(ctx, id).Result()
	if err == nil && state == "done" {
		return false, nil
	}
	return false, errBusy
}

// handler does its work under a claim. release gives the claim back after a failure.
func (c claims) handler(release func(context.Context, string)) scenarios.Handler {
	return func(ctx context.Context, m scenarios.Message) error {
		if mine, err := c.claim(ctx, m.ID, "me"); err != nil || !mine {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			release(ctx, m.ID)
			return err
		}
		return c.rdb.Set(context.WithoutCancel(ctx), m.ID, "done", 24*time.Hour).Err()
	}
}

func TestHandlersOnRedis(t *testing.T) {
	keep := func(context.Context, string) {}
	for name, c := range map[string]struct {
		want string
		open func(*redis.Client) scenarios.Handler
	}{
		"claim with a lease":  {"pass", func(rdb *redis.Client) scenarios.Handler { return claims{rdb, scenarios.Lease}.handler(keep) }},
		"claim without lease": {"STUCK", func(rdb *redis.Client) scenarios.Handler { return claims{rdb, 0}.handler(keep) }},
		"releases the claim of another worker": {"DOUBLED", func(rdb *redis.Client) scenarios.Handler {
			return claims{rdb, scenarios.Lease}.handler(func(ctx context.Context, id string) { rdb.Del(ctx, id) })
		}},
		"mark before the work": {"LOST", func(rdb *redis.Client) scenarios.Handler {
			return func(ctx context.Context, m scenarios.Message) error {
				if isNew, err := rdb.SetNX(ctx, m.ID, "", 24*time.Hour).Result(); err != nil || !isNew {
					return err
				}
				return m.Apply(ctx)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == "pass" {
				testlevel.CI(t, "it runs a whole test of a handler")
			}
			t.Parallel()
			if got := testharness.HandlerVerdict(t, redistest.Handler(t, c.open)); got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}
