package campaign_test

import (
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// In the namespace of the violation, the second plan would find its new message claimed.
func TestViolationLeavesNoRecordToNextPlan(t *testing.T) {
	h := scenarios.InMemory(func() scenarios.Store { return newMapStore(writesNoDone) })
	h.Name = "forgetful"
	g := newCampaign(t, h, config.Config{Budget: briefly})
	b := g.NewSandbox()
	defer b.Close(t.Context())
	passes := func(steps string) bool {
		p, err := plan.Parse(plan.Header + `; worker w1 zone=0; key k1 "orders" "m1"; ` + steps)
		testharness.Must(t, err)
		played, err := g.Play(t.Context(), b, p)
		testharness.Must(t, err)
		return played.Passed()
	}
	if passes("w1 begin k1 lease=30s; w1 complete k1; clock by=1m; w1 begin k1 lease=30s; end 4") {
		t.Fatal("the store has remembered the message")
	}
	if !passes("w1 begin k1 lease=30s; end 1") {
		t.Error("a plan ran in a namespace that had seen a violation")
	}
}
