package postgres_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/backend/pgserver"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func exploreFailover(t *testing.T, pair *pgserver.Pair, losesOnCrash bool) checker.Report {
	h := postgres.Harness(t, pair, "")
	h.Name, h.Contract = "postgres with a standby", postgres.Contract()
	h.Contract.LosesOnCrash = losesOnCrash
	h.ExternalSystem = nil // on the same server, it would lose its effects together with the records
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		return postgres.OpenWorker(ctx, pair.DSN(), env.Namespace, env.Addr)
	}
	r, err := scenarios.Explore(t.Context(), h, scenarios.Seed(1), scenarios.Budget(time.Second), scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassFailover))
	must(t, err)
	t.Logf("%s\n%v", r.Explain(), r.Matrix)
	return r
}

func startPair(t *testing.T, r pgserver.Replication) *pgserver.Pair {
	pair, err := pgserver.StartPair(t.Context(), pgserver.Options{}, r)
	if errors.Is(err, backend.ErrAbsent) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { must(t, pair.Close()) })
	return pair
}

func TestStoreFollowsFailover(t *testing.T) {
	testlevel.Long(t, "it starts a primary and a standby")
	ctx := t.Context()
	pair := startPair(t, pgserver.Synchronous)
	store, err := postgres.Open(ctx, pair.DSN(), postgres.OpenOptions{})
	must(t, err)
	defer store.Close()
	must(t, store.Migrate(ctx))
	must(t, store.Warm(ctx)) // fills the pool with connections to the old primary
	claim, _, err := store.Begin(ctx, "orders", "m", t0, time.Hour)
	must(t, err)

	_, err = pair.Failover(ctx)
	must(t, err)
	if err := store.CompleteClaim(ctx, "orders", "m", claim, t0); err != nil {
		t.Errorf("the first call after the failover: %v", err)
	}
}

func TestFailoverToSynchronousStandbyLosesNothing(t *testing.T) {
	testlevel.Long(t, "it starts a primary and a standby")
	r := exploreFailover(t, startPair(t, pgserver.Synchronous), false)
	var guaranteed checker.MatrixCell
	for _, cell := range r.Matrix {
		if cell.Guaranteed {
			guaranteed.Add(cell)
		}
	}
	if r.Verdict != checker.Pass || guaranteed.Faults == 0 || guaranteed.Once != guaranteed.Messages {
		t.Errorf("%s, %+v; want a pass with each effect exactly once", r.Verdict, guaranteed)
	}
}

func TestFailoverToLaggingStandbyRepeatsEffects(t *testing.T) {
	testlevel.Long(t, "it starts a primary and a standby")
	pair := startPair(t, pgserver.Asynchronous)
	var all checker.MatrixCell
	for _, cell := range exploreFailover(t, pair, true).Matrix {
		all.Add(cell)
	}
	if all.Repeated == 0 {
		t.Error("no external effect was repeated")
	}
	if r := exploreFailover(t, pair, false); r.Verdict != checker.Violated {
		t.Errorf("%s, although the contract rules out a lost DONE", r.Verdict)
	}
}
