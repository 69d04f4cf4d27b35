package campaign_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed/siblings/holding"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// completesByKey is the harness of a correct store that has only the three required methods.
func completesByKey() scenarios.Harness {
	return scenarios.Harness{
		Name: "by key",
		Open: scenarios.Shared(func() model.Store { return struct{ model.Store }{memory.New(memory.Options{}).Open()} }),
	}
}

func TestLateOwnerNeedsADecision(t *testing.T) {
	random := []scenarios.Option{scenarios.Seed(1), scenarios.Plans(500), scenarios.Only(scenarios.Stepped)}
	r := testharness.Explore(t, completesByKey(), random...)
	for _, part := range []string{" tries): ", "model.Fencer", "Contract.CompletesByKey"} {
		if r.Verdict != checker.Inconclusive || !strings.Contains(r.Shortfalls[0].What, part) {
			t.Errorf("%s: %+v; want a question with %q", r.Verdict, r.Shortfalls, part)
		}
	}

	stated := completesByKey()
	stated.Contract.CompletesByKey = "one worker"
	r = testharness.Explore(t, stated, random...)
	if r.Verdict != checker.Pass || r.Unchecked[0].Why != "completes by key: one worker" || r.Unchecked[0].Broken == 0 || r.Facts[0] != `completes-by-key="one worker"` {
		t.Errorf("stated: %s %s, unchecked %v, facts %q", r.Verdict, r.Limit, r.Unchecked, r.Facts)
	}
}

// These stores cannot let a late owner complete, although they lack CompleteClaim.
func TestStoreWithoutLateOwnersNeedsNoDecision(t *testing.T) {
	tables := scenarios.PerNamespace(holding.NewTable)
	ownClaims := scenarios.Harness{Name: "handles remember their claims", Drop: tables.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return tables.Get(env.Namespace).Open(), nil
		}}
	final := scenarios.Harness{Name: "claims are final", Contract: model.Contract{NoLease: true},
		Open: scenarios.Shared(func() model.Store { return finalClaims{memory.New(memory.Options{}).Open()} })}
	for _, h := range []scenarios.Harness{ownClaims, final} {
		r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Plans(500), scenarios.Only(scenarios.Stepped))
		if r.Verdict != checker.Pass || strings.Contains(r.Shortfalls[0].What, "late worker") {
			t.Errorf("%s: %s %s", h.Name, r.Verdict, r.Explain())
		}
	}
}

// finalClaims never expire.
type finalClaims struct{ model.Store }

func (f finalClaims) Begin(ctx context.Context, consumer, id string, now time.Time, _ time.Duration) (model.Record, bool, error) {
	return f.Store.Begin(ctx, consumer, id, now, 200*365*24*time.Hour)
}

// A part of a run, a replay and a violation have nothing to say about late owners.
func TestLateOwnerKeepsOtherVerdicts(t *testing.T) {
	h := completesByKey()
	if r := testharness.Explore(t, h, scenarios.Only(scenarios.Chaos), scenarios.Plans(5), scenarios.AllowPartial()); r.Verdict != checker.Pass {
		t.Errorf("only the chaos tier: %s %s", r.Verdict, r.Limit)
	}
	forgets := testharness.Broken(flawed.DoneForgotten)
	open := forgets.Open
	forgets.Effects = nil
	forgets.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		return struct{ model.Store }{s}, err
	}
	if r := testharness.Explore(t, forgets, scenarios.Only(scenarios.Stepped)); r.Verdict != checker.Violated {
		t.Errorf("a broken store: %s %s", r.Verdict, r.Limit)
	}
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; worker w1 zone=0; key k1 "orders" "m"; w1 begin k1 lease=1s; w1 complete k1; end 2`)
	if r := testharness.Explore(t, h); r.Verdict != checker.Pass {
		t.Errorf("a replay: %s %s", r.Verdict, r.Limit)
	}
}

func TestCompletesByKeyContradictsFencer(t *testing.T) {
	h := testharness.Memory()
	h.Contract.CompletesByKey = "copied from the template"
	testharness.WantRefused(t, h, "the store implements Fencer")
}
