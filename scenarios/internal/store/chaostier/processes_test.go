package chaostier_test

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

func inProcesses(opts ...scenarios.Option) []scenarios.Option {
	return append(opts, scenarios.Workers(scenarios.Processes), scenarios.Only(scenarios.Concurrent))
}

func TestCorrectStoresPassWithWorkerProcesses(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	testlevel.Alone(t, "its leases end in real time")
	for name, open := range map[string]func(testing.TB) scenarios.Harness{
		"redis": servers.Redis, "postgres": servers.Postgres,
		"consumer":               func(t testing.TB) scenarios.Harness { return postgresConsumer(t, flawed.None) }, // it takes batches, and reads Env.Now
		"redis by its own clock": func(t testing.TB) scenarios.Harness { return testservers.RedisTTL(t, servers.NeedRedis(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			h := open(t)
			testservers.NeedProcess(t, h)
			h.Process.Args = nil // scenarios.Test finds them itself
			options := inProcesses(scenarios.Budget(time.Second), scenarios.Plans(20))
			if h.Contract.Retention == model.ByItself {
				options = append(options, scenarios.AllowPartial()) // no plan of a Harness can age its TTL
			}
			scenarios.Test(t, h, options...)
		})
	}
}

// The flaw shows only if two workers meet. The worker processes share nothing but the server.
func TestWorkerProcessesFindRace(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	s := servers.NeedRedis(t)
	h := scenarios.Harness{
		Name: "home-made redis", Contract: flawed.RedisContract(), Upstream: s.Addr,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return flawed.OpenRedis(s.DSN(), flawed.GetThenSet, env.Namespace, env.Addr)
		},
		Drop:    func(ctx context.Context, namespace string) error { return redis.Drop(ctx, s.DSN(), namespace) },
		Control: redis.Control, Process: testservers.Process(t, s),
	}
	testservers.NeedProcess(t, h)
	r := testharness.Explore(t, h, inProcesses(scenarios.Plans(500), scenarios.Budget(time.Minute))...)
	if r.Verdict != checker.Violated || r.Reached[run.WorkerProcesses] != r.Counts.Plans || r.Replay == "0 of 5" {
		t.Fatalf("%s after %d plans, %d of them in processes, again %s\n%s", r.Verdict, r.Counts.Plans, r.Reached[run.WorkerProcesses], r.Replay, r.Explain())
	}
}
