package chaostier_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// A crash between effect and record repeats the effect if the effect comes first, and loses it if the record comes first.
// With a unique key in the business table the effect can safely come first.
func TestDedupOutsideTransactionLosesOrRepeats(t *testing.T) {
	h, _ := twoDatabases(flawed.EffectFirst)
	runPlan(t, h, crashAt(2)).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, h, crashAt(3)).want(t, checker.Pass, 1) // after both
	runPlan(t, h, crashAt(9)).want(t, checker.Pass, 1) // it has fewer steps, so that the worker crashes after the call
	h, _ = twoDatabases(flawed.AcksFirst)
	runPlan(t, h, crashAt(2)).wantViolated(t, model.NoLostEffect, 0)
	runPlan(t, h, crashAt(3)).want(t, checker.Pass, 1)
	h, _ = twoDatabases(flawed.None)
	runPlan(t, h, crashAtEachStep(3)).want(t, checker.Pass, 1, 1, 1, 1)
}

func TestRandomPlansFindDedupOutsideTransaction(t *testing.T) {
	t.Setenv("EFFECTONCE_OUT", "")
	for flaw, reason := range map[flawed.Flaw]model.InvariantID{
		flawed.EffectFirst: model.AtMostOneEffect, flawed.SendsInDoubt: model.AtMostOneEffect, flawed.AcksFirst: model.NoLostEffect,
	} {
		h, _ := twoDatabases(flaw)
		r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Only(scenarios.Chaos), scenarios.Budget(4*time.Second))
		if r.Verdict != checker.Violated || r.Reasons[0].Invariant != reason {
			t.Errorf("%s: %s %s %v, want %s", flaw, r.Verdict, r.Limit, r.Reasons, reason)
		}
	}
	h, _ := twoDatabases(flawed.None)
	if r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Only(scenarios.Chaos), scenarios.Plans(40)); r.Verdict != checker.Pass || r.Effects.More != 0 {
		t.Errorf("with a unique key in the business table: %s %s %v\n%s", r.Verdict, r.Limit, r.Reasons, r.Explain())
	}
}

// postgresConsumer is the harness of a consumer on Postgres. With flawed.None it writes its record and the effect in one
// transaction, with a flaw in two.
func postgresConsumer(t testing.TB, flaw flawed.Flaw) scenarios.Harness {
	s := servers.NeedPostgres(t)
	admin, err := pgxpool.New(t.Context(), s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return scenarios.Harness{
		Name: "postgres consumer " + string(flaw), Contract: flawed.PostgresContract(), Upstream: s.Addr,
		OpenConsumer: func(ctx context.Context, env scenarios.Env) (scenarios.Consumer, error) {
			p, err := flawed.OpenPostgres(ctx, s.DSN(), flaw, env.Namespace, env.Addr)
			return flawed.PostgresConsumer{PostgresInbox: flawed.PostgresInbox{Postgres: p}, Now: env.Now}, err
		},
		Prepare: func(ctx context.Context, namespace string) error {
			return flawed.PreparePostgresInbox(ctx, admin, namespace)
		},
		Drop: func(ctx context.Context, namespace string) error { return flawed.DropPostgres(ctx, admin, namespace) },
		Effects: func(ctx context.Context, namespace string) ([]model.Applied, error) {
			return flawed.PostgresEffects(ctx, admin, namespace)
		},
		Process: testservers.Process(t, s),
	}
}

// The first request of the second transaction is lost. With one transaction, the loss of any request is harmless.
func TestTwoPostgresTransactionsLoseOrRepeat(t *testing.T) {
	testlevel.Long(t, "it injects faults on a real server")
	again := []string{"clock by=24h0m0s", "w2 deliver k1 amount=1"}
	lost := func(request string) string {
		return steppedPlan(1, slices.Concat([]string{"w1 deliver k1 amount=1 fault=request-lost request=" + request}, again)...)
	}
	runPlan(t, postgresConsumer(t, flawed.MarkFirst), lost("2")).wantViolated(t, model.NoLostEffect, 0)
	runPlan(t, postgresConsumer(t, flawed.EffectBefore), lost("3")).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, postgresConsumer(t, flawed.None), steppedPlan(4,
		"w1 deliver k1 amount=1 fault=request-lost request=1", "w1 deliver k2 amount=2 fault=request-lost request=2",
		"w1 deliver k3 amount=3 fault=request-lost request=3", "w1 deliver k4 amount=4 fault=request-lost request=4", "clock by=24h0m0s",
		"w2 deliver k1 amount=1", "w2 deliver k2 amount=2", "w2 deliver k3 amount=3", "w2 deliver k4 amount=4")).want(t, checker.Pass, 1, 1, 1, 1)
}
