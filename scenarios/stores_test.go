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
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// These tests are the README's main command. They use the kit's internal helpers, and fill in each harness by hand: how to
// open the store, how to read its effects, and how to reach and break its server. A test of your own store needs much less;
// see manual/store.md. Other tests of this package go to internal/fixture/entry, so that -v prints only the three results.
//
// Each test starts a server of its own, because the plans kill and pause it: an installed one, or else a container. Without
// either, TestPostgres is skipped, and TestRedis takes miniredis.

// complete demands all of the least work, except with -short. The budget is for random plans beyond it, and EFFECTONCE_BUDGET
// overrides it.
func complete(more ...scenarios.Option) []scenarios.Option {
	more = append(more, scenarios.Budget(time.Second))
	if testing.Short() {
		return more
	}
	return append(more, scenarios.Complete())
}

// TestMemory runs alone, because its calls race in lockstep on two cores. On one core its pass is partial.
func TestMemory(t *testing.T) {
	options := complete(onTerminal(t))
	if !worker.HasTwoCores() {
		machineFellShort.Store(true)
		options = []scenarios.Option{onTerminal(t), scenarios.AllowPartial()}
	}
	scenarios.Test(t, memoryHarness(), options...)
}

func TestRedis(t *testing.T) {
	servers := testservers.ForMainCommand(shown{t})
	t.Parallel()
	s := servers.StartRedis()
	noteSubstitute(t, s, backend.EnvRedisImage)
	scenarios.Test(t, redisHarness(s), complete(onTerminal(t))...)
}

func TestPostgres(t *testing.T) {
	servers := testservers.ForMainCommand(shown{t})
	t.Parallel()
	s := servers.StartPostgres()
	noteSubstitute(t, s, backend.EnvPostgresImage)
	scenarios.Test(t, postgresHarness(t, s), complete(onTerminal(t))...)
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
		// An existing server may lack an append-only file, and no plan crashes it.
		isExisting := s.Kind == backend.KindDSN
		return redis.Open(ctx, s.DSN(), redis.Options{Namespace: env.Namespace, Addr: env.Addr, AllowLossOnCrash: isExisting})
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
		return postgres.Open(ctx, s.DSN(), postgres.OpenOptions{
			Options: postgres.Options{Schema: env.Namespace}, Addr: env.Addr, ApplicationName: env.Namespace,
			// The first two workers reconnect after each of a thousand faults. Further workers run with the default.
			PrepareOnFirstUse: env.Worker <= 2,
		})
	}
	return h
}
