package campaign_test

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// countsPrunes hides the other optional methods of its store.
type countsPrunes struct {
	model.Store
	calls *int
}

func (s countsPrunes) Prune(ctx context.Context, before time.Time) (int, error) {
	*s.calls++
	return s.Store.Prune(ctx, before)
}

// The judge checks the count of a Prune, so the last plan passes only if the DONE records of the others are gone.
func TestCleanUpComesOnlyBeforePlanThatPrunes(t *testing.T) {
	prunes := 0
	h := scenarios.Harness{Name: "counted", Contract: memory.Contract(), Open: scenarios.Shared(func() model.Store {
		return countsPrunes{memory.New(memory.Options{}).Open(), &prunes}
	})}
	g := newCampaign(t, h, config.Config{Budget: briefly})
	b := g.NewSandbox()
	defer b.Close(t.Context())
	play := func(id, lastSteps string) {
		t.Helper()
		const header = plan.Header + `; worker w1 zone=0; key k1 "orders" "m"; w1 begin k1 lease=30s; w1 complete k1; `
		p, err := plan.Parse(header + lastSteps)
		testharness.Must(t, err)
		p.Keys[0].ID = id
		played, err := g.Play(t.Context(), b, p)
		testharness.Must(t, err)
		if !played.Passed() {
			t.Fatalf("%s: %+v", id, played.Judgement.Reason)
		}
	}

	prunes = 0
	play("first", "end 2")
	play("leaves no open handle", "w1 crash; end 3")
	if prunes != 0 {
		t.Errorf("%d calls of Prune, although no plan has one", prunes)
	}
	play("prunes", "clock by=1h; w1 prune; end 4")
}

// forgetsPlanNumber confuses the messages of two plans, because the kit's ids differ only in their beginning.
type forgetsPlanNumber struct{ model.Store }

func (s forgetsPlanNumber) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	return s.Store.Begin(ctx, consumer, id[1:], now, lease)
}

func (s forgetsPlanNumber) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	return s.Store.Complete(ctx, consumer, id[1:], now)
}

func TestRecordOfEarlierPlanIsInTheCounterexample(t *testing.T) {
	h := scenarios.Harness{Name: "short ids", Contract: memory.Contract(), Open: scenarios.Shared(func() model.Store {
		return forgetsPlanNumber{memory.New(memory.Options{}).Open()}
	})}
	g := newCampaign(t, h, config.Config{Budget: briefly})
	b := g.NewSandbox()
	defer b.Close(t.Context())
	var failed *plan.Plan
	for _, id := range []string{"1-m", "2-m"} {
		p, err := plan.Parse(plan.Header + `; worker w1 zone=0; key k1 "orders" "` + id + `"; w1 begin k1 lease=30s; w1 complete k1; end 2`)
		testharness.Must(t, err)
		played, err := g.Play(t.Context(), b, p)
		testharness.Must(t, err)
		failed = g.Confirm(t.Context(), b, played)
	}
	if failed == nil || len(failed.Keys) != 2 {
		t.Errorf("want a plan with the messages of both plans, got %v", failed)
	}
}
