package scenarios_test

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// The tests of this folder check the stores of this repository in the same way as a test of your own store. A harness
// says how to open the store, how to read its effects, and how to reach and break its server.
//
// Each test starts a server of its own, because the plans kill and pause it. If there is no such server, the test is
// skipped.

// complete demands all of the least work, except with -short. The budget is for random plans beyond it, and EFFECTONCE_BUDGET
// overrides it.
func complete(more ...scenarios.Option) []scenarios.Option {
	more = append(more, scenarios.Budget(time.Second))
	if testing.Short() {
		return more
	}
	return append(more, scenarios.Complete())
}

// TestMemory runs alone, because its calls race in lockstep on two cores.
func TestMemory(t *testing.T) {
	scenarios.Test(t, memoryHarness(), complete(onTerminal)...)
}

func TestRedis(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, redisHarness(testservers.StartRedis(shown{t})), complete(onTerminal)...)
}

func TestPostgres(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, postgresHarness(t, testservers.StartPostgres(shown{t})), complete(onTerminal)...)
}

func memoryHarness() scenarios.Harness {
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	return scenarios.Harness{
		Name: "memory", Contract: memory.Contract(), Drop: spaces.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return spaces.Get(env.Namespace).Open(), nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).Effects(), nil
		},
	}
}

func redisHarness(s *backend.Server) scenarios.Harness {
	h := redis.Harness(s)
	h.Name, h.Contract = "redis", redis.Contract()
	if s.Kind == backend.KindMiniredis {
		h.Name = "miniredis" // a gate that requires redis must not accept it
	}
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		return redis.Open(ctx, s.DSN(), redis.Options{Namespace: env.Namespace, Addr: env.Addr})
	}
	h.Prepare = func(ctx context.Context, namespace string) error { return redis.Prepare(ctx, s.DSN(), namespace) }
	h.Drop = func(ctx context.Context, namespace string) error { return redis.Drop(ctx, s.DSN(), namespace) }
	h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
		return redis.Effects(ctx, s.DSN(), namespace)
	}
	return h
}

func postgresHarness(t testing.TB, s *backend.Server) scenarios.Harness {
	h := postgres.Harness(t, s, "")
	h.Name, h.Contract = "postgres", postgres.Contract()
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		return postgres.OpenWorker(ctx, s.DSN(), env.Namespace, env.Addr)
	}
	return h
}
