package chaostier_test

import (
	"context"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// A worker's own memory is unknown to the other workers and is lost when the worker crashes.
func TestDedupInWorkerMemoryIsLostAtCrash(t *testing.T) {
	crash := steppedPlan(1, "w1 deliver k1 amount=1", "w1 crash", "w1 deliver k1 amount=1")
	live := steppedPlan(1, "w1 deliver k1 amount=1", "w1 deliver k1 amount=1")
	other := steppedPlan(1, "w1 deliver k1 amount=1", "w2 deliver k1 amount=1")
	runPlan(t, testharness.BrokenConsumer(flawed.HandleOnly), crash).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, testharness.BrokenConsumer(flawed.HandleOnly), other).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, testharness.BrokenConsumer(flawed.HandleOnly), live).want(t, checker.Pass, 1)
	runPlan(t, testharness.BrokenConsumer(flawed.None), crash).want(t, checker.Pass, 1)
	wantFound(t, flawed.HandleOnly, model.AtMostOneEffect)
}

// restarting is the harness of a store that can be killed. If it does not keep its records, it is empty after the restart.
// Its effects always survive. The kit sees a server, but the store does not use it.
func restarting(t *testing.T, keeps bool) scenarios.Harness {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	h := testharness.Memory()
	h.Upstream = server.Addr().String()
	var lives atomic.Int64
	spaces := scenarios.PerNamespace(func() map[int64]*memory.Space { return map[int64]*memory.Space{} })
	space := func(namespace string) *memory.Space {
		all, life := spaces.Get(namespace), lives.Load()
		if all[life] == nil {
			all[life] = memory.New(memory.Options{})
		}
		return all[life]
	}
	h.Name = "restarting"
	h.Open = func(_ context.Context, env scenarios.Env) (model.Store, error) {
		return space(env.Namespace).Open(), nil
	}
	h.Drop = spaces.Drop
	h.Effects = func(_ context.Context, namespace string) (all []model.Applied, err error) {
		for _, s := range spaces.Get(namespace) {
			all = append(all, s.Effects()...)
		}
		return all, nil
	}
	h.Server.Kill = func(context.Context) error {
		if !keeps {
			lives.Add(1)
		}
		return nil
	}
	h.Server.Restart = func(context.Context) error { return nil }
	return h
}

// A store that forgets at a restart violates SurvivesRestart, unless its contract says LosesOnCrash. The effect is repeated
// in both cases.
func TestForgetfulStoreRepeatsAfterRestart(t *testing.T) {
	restart := steppedPlan(1, "w1 begin k1 lease=30s", "w1 commit-effect k1 amount=1", "server-crash",
		"w1 begin k1 lease=30s", "w1 commit-effect k1 amount=1")
	runPlan(t, restarting(t, true), restart).want(t, checker.Pass, 1)
	runPlan(t, restarting(t, false), restart).wantViolated(t, model.SurvivesRestart, 2)
	honest := restarting(t, false)
	honest.Contract.LosesOnCrash = true
	p := runPlan(t, honest, restart)
	p.want(t, checker.Pass, 2)
	if !slices.ContainsFunc(p.Unchecked, func(c checker.UncheckedInvariant) bool { return c.Invariant == model.SurvivesRestart }) {
		t.Errorf("%v, want SurvivesRestart in it", p.Unchecked)
	}
}

// The acknowledgement is lost, and the server is killed before the redelivery.
func TestRedisWithoutPersistenceForgetsAtCrash(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	plan := func(class string, faults ...string) string {
		c := chaosPlan{class: class, effects: []string{"unguarded", "unique-key"}}
		return c.with(append([]string{"delivery-fault k1 delivery=1 fault=ack-lost", "delivery-fault k2 delivery=1 fault=ack-lost"}, faults...)...)
	}
	killed, running := plan("server-crash", "environment-fault fault=server-killed round=3 rounds=1"), plan("broker")
	h := redisWithoutPersistence(t)
	runPlan(t, h, killed).wantViolated(t, model.SurvivesRestart, 2, 1)
	h.Contract.LosesOnCrash = true
	p := runPlan(t, h, killed)
	p.want(t, checker.Pass, 2, 1)
	for _, c := range p.Matrix {
		want := map[string]string{"unguarded": "1 duplicate of 1", "unique-key": "1 of 1 once"}[c.EffectMode]
		if c.Verdict() != want || c.Guaranteed != (c.EffectMode == "unique-key") {
			t.Errorf("%+v: %s, want %q\n%s", c, c.Verdict(), want, p.Matrix)
		}
	}
	runPlan(t, h, running).want(t, checker.Pass, 1, 1)
}

func TestRedisWithoutPersistenceForgetsAtStop(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	stopped := chaosPlan{class: "server-restart", effects: []string{"unguarded", "unique-key"}}.with(
		"delivery-fault k1 delivery=1 fault=ack-lost", "delivery-fault k2 delivery=1 fault=ack-lost", "environment-fault fault=server-stopped round=3 rounds=1")
	h := redisWithoutPersistence(t)
	runPlan(t, h, stopped).wantViolated(t, model.SurvivesRestart, 2, 1)
	h.Contract.LosesOnCrash = true
	runPlan(t, h, stopped).want(t, checker.Pass, 2, 1)
}

// redisWithoutPersistence is the harness of a Redis server of this test's own. Its effects are outside the server.
func redisWithoutPersistence(t *testing.T) scenarios.Harness {
	s := testservers.StartPrivate(t, backend.RealRedis, "appendonly=no")
	h := testservers.RedisAt(s.Addr, s.DSN)
	h.Name, h.Server = "redis without persistence", scenarios.Server{Kill: s.Kill, Restart: s.Restart, Stop: s.Stop}
	h.Effects, h.Control = nil, nil
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		store, err := redis.Open(ctx, s.DSN(), redis.Options{Namespace: env.Namespace, Addr: env.Addr, AllowLossOnCrash: true})
		return fencer{store, store, store}, err
	}
	return h
}

// fencer is a store that completes by claim but cannot commit effects.
type fencer struct {
	model.Store
	model.Fencer
	io.Closer
}
