package run_test

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

var shortBudget = scenarios.Budget(time.Second)

// TestRedisTTL waits in real time, because the clock of the Redis server ends a lease.
func TestRedisTTL(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	t.Parallel()
	scenarios.Test(t, redisTTLHarness(testservers.StartRedis(t), 7*24*time.Hour, 24*time.Hour), shortBudget)
}

// Here the dedup window ends while a plan runs.
func TestRedisTTLShortWindow(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store with a TTL")
	t.Parallel()
	scenarios.Test(t, redisTTLHarness(testservers.StartRedis(t), 400*time.Millisecond, 200*time.Millisecond), shortBudget)
}

// Plans can move the clock of miniredis, so that days pass at once.
func TestRedisTTLOnMiniredis(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store with a TTL")
	s, err := backend.Miniredis(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	scenarios.Test(t, redisTTLHarness(s, 7*24*time.Hour, 24*time.Hour), shortBudget)
}

func redisTTLHarness(s *backend.Server, window, redelivery time.Duration) scenarios.Harness {
	h := scenarios.Harness{
		Name: "redis ttl", Contract: redisttl.Contract(window, redelivery), Upstream: s.Addr, Advance: s.Advance,
		Open: func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			return redisttl.Open(ctx, s.DSN(), redisttl.Options{Namespace: env.Namespace, Addr: env.Addr, Window: window})
		},
		Drop:    func(ctx context.Context, namespace string) error { return redis.Drop(ctx, s.DSN(), namespace) },
		Settled: func(ctx context.Context, namespace string) error { return redis.Settled(ctx, s.DSN(), namespace) },
		Control: redis.Control,
	}
	if s.Kind == backend.KindMiniredis { // it lists no clients
		h.Name, h.Settled = "miniredis ttl", nil
	}
	return h
}
