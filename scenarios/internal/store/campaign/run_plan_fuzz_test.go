package campaign_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// FuzzPlanRuns checks that every plan that parses also runs and ends. Its seeds are plans that once did not.
func FuzzPlanRuns(f *testing.F) {
	const workers = plan.Header + "; worker w1 zone=0; worker w2 zone=3600; "
	const chaos = plan.Header + "; tier chaos; worker w1 zone=0; key k1 \"orders\" \"m1\"; chaos class=none lease=30s ack-timeout=30s tick=10s rounds=7 dead-after=0 partitions=0; effect k1 committed; "
	for _, text := range []string{
		plan.Header + "; end 0",
		workers + `key k1 "orders" "m1"; w1 begin k1 lease=30s; clock by=30s; w2 begin k1 lease=30s; w1 commit-effect k1 amount=32; end 4`,
		workers + `key k1 "orders" "m1"; w1 external k1 amount=1; end 1`,
		plan.Header + "; tier concurrent; worker w1 zone=0; key k1 \"orders\" \"m1\"; w1 external k1 amount=1 guard=unguarded; end 1",
		plan.Header + "; tier concurrent; worker w1 zone=0; key k1 \"orders\" \"m1\"; w1 begin k1 lease=30s held=1; end 1",
		chaos + "environment-fault fault=clock-skewed round=1 rounds=2; end 1",
		chaos + "delivery-fault k1 delivery=1 fault=duplicated rounds=2; end 1",
		chaos + "w1 begin k1 lease=30s; end 1",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := plan.Parse(text); err != nil {
			return
		}
		t.Setenv("EFFECTONCE_PLAN", text)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := scenarios.Explore(ctx, testharness.Memory()); errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the plan does not end: %s", text)
		}
	})
}
