package chaostier_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

func TestDefaultRunIsSizedByEvidence(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	h := servers.Redis(t)
	tiers := scenarios.Only(scenarios.Stepped, scenarios.Chaos)
	classes := []scenarios.FaultClass{scenarios.ClassNetwork, scenarios.ClassRequest, scenarios.ClassWorkerCrash}
	r := testharness.Explore(t, h, tiers, scenarios.Classes(classes...), scenarios.Seed(1))
	if r.Verdict != checker.Pass || r.Counts.Distinct < 300 {
		t.Fatalf("%d distinct plans\n%s", r.Counts.Distinct, r.Explain())
	}
	for _, class := range classes {
		if c := cellsOf(r)["committed "+string(class)]; c.Once < 200 || !strings.HasPrefix(c.Verdict(), "exactly once") {
			t.Errorf("%s: %s", class, c.Verdict())
		}
	}
	for _, toxic := range proxy.NetworkKinds() {
		if r.Toxics[string(toxic)] == 0 {
			t.Errorf("%s has hit nothing: %v", toxic, r.Toxics)
		}
	}
	r = testharness.Explore(t, h, scenarios.Only(scenarios.Chaos), scenarios.Classes(classes...), scenarios.Budget(time.Nanosecond))
	if r.Counts.Plans != len(classes) || strings.Contains(r.Matrix.String(), "exactly once") {
		t.Errorf("with a Budget: %d plans, want one of each class\n%s", r.Counts.Plans, r.Matrix)
	}
}

// needsNewBackend is a correct store that refuses every claim if its backend has served another client.
type needsNewBackend struct {
	*postgres.Store
	pool   *pgxpool.Pool
	reused bool
}

func (s needsNewBackend) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	r, claimed, err := s.Store.Begin(ctx, consumer, id, now, lease)
	return r, claimed && !s.reused, err
}

func (s needsNewBackend) Close() { s.pool.Close() }

func TestReusedBackendAccusesNoStore(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	s := testservers.StartPostgres(t)
	h := postgres.Harness(t, s, "")
	h.Name, h.Contract = "needs new backends", postgres.Contract()
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		pool, err := pgxpool.New(ctx, strings.Replace(s.DSN(), s.Addr, env.Addr, 1)+"&application_name="+env.Namespace)
		if err != nil {
			return nil, err
		}
		store := needsNewBackend{pool: pool}
		if store.Store, err = postgres.New(pool, postgres.Options{Schema: env.Namespace}); err != nil {
			return nil, err
		}
		const mark = "SELECT current_setting('shop.mark', true) IS NOT NULL, set_config('shop.mark', 'x', false)"
		return store, pool.QueryRow(ctx, mark).Scan(&store.reused, nil)
	}
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Stepped), scenarios.Seed(1), scenarios.Plans(32), scenarios.Budget(time.Minute))
	if r.Verdict != checker.Pass && !r.OnlyMissed || !strings.Contains(fmt.Sprint(r.Gaps), "reused Postgres backends") {
		t.Errorf("gaps %q\n%s", r.Gaps, r.Explain())
	}
}

func TestStoreThatCannotLogInToReusedBackendGetsNewOnes(t *testing.T) {
	const strict = "&require_auth=!password"
	s := testservers.StartPostgres(t)
	h := testservers.PostgresOn(t, s)
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		return postgres.OpenWorker(ctx, s.DSN()+strict, env.Namespace, env.Addr)
	}
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Stepped), scenarios.Seed(1), scenarios.Plans(32), scenarios.Budget(time.Minute))
	if r.Verdict != checker.Pass && !r.OnlyMissed || !strings.Contains(fmt.Sprint(r.Gaps), "each worker got new ones") {
		t.Errorf("gaps %q\n%s", r.Gaps, r.Explain())
	}
}
