package chaostier_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/broken"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// A crash between effect and record repeats the effect if the effect comes first, and loses it if the record comes first.
// With a unique key in the business table the effect can safely come first.
func TestDedupOutsideTransactionLosesOrRepeats(t *testing.T) {
	h, _ := twoDatabases(broken.EffectFirst)
	runPlan(t, h, crashAt(2)).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, h, crashAt(3)).want(t, checker.Pass, 1) // after both
	runPlan(t, h, crashAt(9)).want(t, checker.Pass, 1) // it has fewer steps, so that the worker crashes after the call
	h, _ = twoDatabases(broken.AcksFirst)
	runPlan(t, h, crashAt(2)).wantViolated(t, model.NoLostEffect, 0)
	runPlan(t, h, crashAt(3)).want(t, checker.Pass, 1)
	h, _ = twoDatabases(broken.None)
	runPlan(t, h, crashAtEachStep(3)).want(t, checker.Pass, 1, 1, 1, 1)
}

func TestRandomPlansFindDedupOutsideTransaction(t *testing.T) {
	t.Setenv("EFFECTONCE_OUT", "")
	for flaw, reason := range map[broken.Flaw]model.InvariantID{
		broken.EffectFirst: model.AtMostOneEffect, broken.SendsInDoubt: model.AtMostOneEffect, broken.AcksFirst: model.NoLostEffect,
	} {
		h, _ := twoDatabases(flaw)
		r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Only(scenarios.Chaos), scenarios.Budget(4*time.Second))
		if r.Verdict != checker.Violated || r.Reasons[0].Invariant != reason {
			t.Errorf("%s: %s %s %v, want %s", flaw, r.Verdict, r.Limit, r.Reasons, reason)
		}
	}
	h, _ := twoDatabases(broken.None)
	if r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Only(scenarios.Chaos), scenarios.Plans(40)); r.Verdict != checker.Pass || r.Effects.More != 0 {
		t.Errorf("with a unique key in the business table: %s %s %v\n%s", r.Verdict, r.Limit, r.Reasons, r.Explain())
	}
}

// postgresConsumer is the harness of a consumer on Postgres. With broken.None it writes its record and the effect in one
// transaction, with a flaw in two.
func postgresConsumer(t testing.TB, flaw broken.Flaw) scenarios.Harness {
	s := servers.NeedPostgres(t)
	admin, err := pgxpool.New(t.Context(), s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return scenarios.Harness{
		Name: "postgres consumer " + string(flaw), Contract: broken.PostgresContract(), Upstream: s.Addr,
		OpenConsumer: func(ctx context.Context, env scenarios.Env) (scenarios.Consumer, error) {
			p, err := broken.OpenPostgres(ctx, s.DSN(), flaw, env.Namespace, env.Addr)
			return broken.PostgresConsumer{PostgresInbox: broken.PostgresInbox{Postgres: p}, Now: env.Now}, err
		},
		Prepare: func(ctx context.Context, namespace string) error {
			return broken.PreparePostgresInbox(ctx, admin, namespace)
		},
		Drop: func(ctx context.Context, namespace string) error { return broken.DropPostgres(ctx, admin, namespace) },
		Effects: func(ctx context.Context, namespace string) ([]model.Applied, error) {
			return broken.PostgresEffects(ctx, admin, namespace)
		},
		Process: testservers.Process(t, s),
	}
}

// The first request of the second transaction is lost. With one transaction, the loss of any request is harmless.
func TestTwoPostgresTransactionsLoseOrRepeat(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	again := []string{"clock by=24h0m0s", "w2 deliver k1 amount=1"}
	lost := func(request string) string {
		return steppedPlan(1, slices.Concat([]string{"w1 deliver k1 amount=1 fault=request-lost request=" + request}, again)...)
	}
	runPlan(t, postgresConsumer(t, broken.MarkFirst), lost("2")).wantViolated(t, model.NoLostEffect, 0)
	runPlan(t, postgresConsumer(t, broken.EffectBefore), lost("3")).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, postgresConsumer(t, broken.None), steppedPlan(4,
		"w1 deliver k1 amount=1 fault=request-lost request=1", "w1 deliver k2 amount=2 fault=request-lost request=2",
		"w1 deliver k3 amount=3 fault=request-lost request=3", "w1 deliver k4 amount=4 fault=request-lost request=4", "clock by=24h0m0s",
		"w2 deliver k1 amount=1", "w2 deliver k2 amount=2", "w2 deliver k3 amount=3", "w2 deliver k4 amount=4")).want(t, checker.Pass, 1, 1, 1, 1)
}
