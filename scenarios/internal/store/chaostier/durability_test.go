package chaostier_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// No transaction spans Redis and Postgres. Only a unique key in the business table prevents a second effect.
func TestRedisWithEffectsInPostgres(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	h, p := servers.Redis(t), servers.NeedPostgres(t)
	admin := testservers.PostgresAdmin(t, p)
	prepare, drop, effects := h.Prepare, h.Drop, h.Effects
	h.Name = "redis, effects in postgres"
	h.Prepare = func(ctx context.Context, namespace string) error {
		return errors.Join(prepare(ctx, namespace), admin.Prepare(ctx, namespace))
	}
	h.Drop = func(ctx context.Context, namespace string) error {
		return errors.Join(drop(ctx, namespace), admin.Drop(ctx, namespace))
	}
	h.ExternalSystem = admin.ExternalSystem
	h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
		inRedis, err := effects(ctx, namespace)
		if err != nil {
			return nil, err
		}
		inPostgres, err := admin.Effects(ctx, namespace)
		return append(inRedis, inPostgres...), err
	}
	scenarios.Test(t, h, scenarios.Budget(time.Second), scenarios.Only(scenarios.Chaos))
}

// The replica lags when it becomes the primary, and has lost acknowledged records. The contract allows it, and the matrix
// counts the duplicates.
func TestRedisFailoverToLaggingReplica(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	pair, err := backend.RedisPair(t.Context(), backend.Options{})
	if errors.Is(err, backend.ErrAbsent) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pair.Close() })
	h := testservers.RedisAt(pair.Primary.Addr, func() string { return pair.Primary.DSN() })
	h.Name, h.Contract.LosesOnCrash = "redis with a lagging replica", true
	h.Server = scenarios.Server{Lag: pair.Lag, Failover: pair.Failover, Restore: pair.Restore}
	scenarios.Test(t, h, scenarios.Budget(time.Second), scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassFailover))
}

// afterKill says whether acknowledged records are there after a kill of the server.
type afterKill string

const (
	survives afterKill = "survives"
	loses    afterKill = "loses"
	mayLose  afterKill = "survives unless an fsync is running" // a test cannot cause this moment
)

// Each row's contract says that records survive a kill of the server process, and the run confirms it or not. A test cannot
// show a loss of power, because the running kernel keeps everything that was written to it.
func TestDurabilityAfterKill(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	const plan = `effectonce plan 1; worker w1 zone=0; worker w2 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=30s; ` +
		`w1 commit-effect k1 amount=1; server-crash; w2 begin k1 lease=30s; end 4`
	for _, row := range []struct {
		name   string
		server func(testing.TB) *backend.Server
		want   afterKill
	}{
		{"postgres, synchronous_commit=on, fsync=off", shared(servers.NeedPostgres), survives},
		{"postgres, synchronous_commit=off", private(backend.Postgres, "synchronous_commit=off", "wal_writer_delay=10s"), loses},
		{"redis, no persistence", private(backend.RealRedis, "appendonly=no"), loses},
		{"redis, appendfsync=no", shared(servers.NeedRedis), survives},
		{"redis, appendfsync=everysec", private(backend.RealRedis, "appendonly=yes", "appendfsync=everysec"), mayLose},
		{"redis, appendfsync=always", private(backend.RealRedis, "appendonly=yes", "appendfsync=always"), survives},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := row.server(t)
			h := durableNamespace(t, s)
			h.Name, h.Server = row.name, scenarios.Server{Kill: s.Kill, Restart: s.Restart}
			t.Setenv("EFFECTONCE_PLAN", plan)
			r := testharness.Explore(t, h)
			lost := r.Verdict == checker.Violated && r.Reasons[0].Invariant == model.SurvivesRestart
			if r.Verdict != checker.Pass && !lost || lost && row.want == survives || !lost && row.want == loses {
				t.Errorf("%s, want: %s\n%s", r.Verdict, row.want, r.Explain())
			}
			t.Logf("%s: survived the kill: %v", row.name, !lost)
		})
	}
}

// private starts a server for one row.
func private(open func(context.Context, backend.Options) (*backend.Server, error), settings ...string) func(testing.TB) *backend.Server {
	return func(t testing.TB) *backend.Server { return testservers.StartPrivate(t, open, settings...) }
}

// shared is the server of all tests, if its settings are known.
func shared(need func(testing.TB) *backend.Server) func(testing.TB) *backend.Server {
	return func(t testing.TB) *backend.Server {
		s := need(t)
		if s.Kind != backend.KindProcess {
			t.Skipf("the settings of %v are unknown; unset EFFECTONCE_BACKEND to start a private server", s)
		}
		return s
	}
}

// durableNamespace is the harness of a server that may lose records. The namespace itself survives a kill, because its
// schema is written again or synced.
func durableNamespace(t *testing.T, s *backend.Server) scenarios.Harness {
	if s.Name == backend.NameRedis {
		h := testservers.RedisAt(s.Addr, s.DSN)
		effects := h.Effects
		h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
			if err := h.Prepare(ctx, namespace); err != nil {
				return nil, err
			}
			return effects(ctx, namespace)
		}
		return h
	}
	h := testservers.PostgresOn(t, s)
	prepare := h.Prepare
	h.ExternalSystem = nil
	h.Prepare = func(ctx context.Context, namespace string) error {
		if err := prepare(ctx, namespace); err != nil {
			return err
		}
		conn, err := pgx.Connect(ctx, s.DSN())
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		_, err = conn.Exec(ctx, "checkpoint")
		return err
	}
	return h
}
