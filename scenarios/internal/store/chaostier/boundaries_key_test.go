package chaostier_test

import (
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// wantFound checks that random plans find a consumer's flaw.
func wantFound(t *testing.T, flaw flawed.Flaw, reasons ...model.InvariantID) {
	t.Helper()
	t.Setenv("EFFECTONCE_PLAN", "")
	r := testharness.Explore(t, testharness.BrokenConsumer(flaw), scenarios.Seed(1), scenarios.Only(scenarios.Stepped), scenarios.Budget(4*time.Second))
	if r.Verdict != checker.Violated || !slices.Contains(reasons, r.Reasons[0].Invariant) {
		t.Errorf("%s: %s %s %v, want one of %s", flaw, r.Verdict, r.Limit, r.Reasons, reasons)
	}
}

// A consumer that makes a new key for each delivery cannot see a duplicate.
func TestConsumerMadeKeyRepeatsEffect(t *testing.T) {
	twice := steppedPlan(1, "w1 deliver k1 amount=1", "w2 deliver k1 amount=1")
	runPlan(t, testharness.BrokenConsumer(flawed.KeyOfDelivery), twice).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, testharness.BrokenConsumer(flawed.None), twice).want(t, checker.Pass, 1)
	wantFound(t, flawed.KeyOfDelivery, model.AtMostOneEffect)
}

// Two messages have the same timestamp if the clock moves back, and one of them is then lost. One message has two
// timestamps if it is delivered twice, and then has two effects.
func TestTimestampKeyLosesOrRepeats(t *testing.T) {
	back := []string{"w1 deliver k1 amount=1", "clock by=1s", "w1 skew by=-1s", "w1 deliver k2 amount=2"}
	steady := slices.Concat(back[:2], back[3:])
	again := steppedPlan(1, "w1 deliver k1 amount=1", "clock by=1s", "w1 deliver k1 amount=1")
	runPlan(t, testharness.BrokenConsumer(flawed.KeyIsTheTime), steppedPlan(2, back...)).wantViolated(t, model.KeysIndependent, 1, 0)
	runPlan(t, testharness.BrokenConsumer(flawed.KeyIsTheTime), steppedPlan(2, steady...)).want(t, checker.Pass, 1, 1)
	runPlan(t, testharness.BrokenConsumer(flawed.KeyIsTheTime), again).wantViolated(t, model.AtMostOneEffect, 2)
	runPlan(t, testharness.BrokenConsumer(flawed.None), steppedPlan(2, back...)).want(t, checker.Pass, 1, 1)
	runPlan(t, testharness.BrokenConsumer(flawed.None), again).want(t, checker.Pass, 1)
	wantFound(t, flawed.KeyIsTheTime, model.KeysIndependent, model.NoLostEffect, model.AtMostOneEffect)
}
