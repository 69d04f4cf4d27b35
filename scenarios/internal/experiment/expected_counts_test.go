package experiment

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The expected numbers were counted by hand.
func TestPlanPredictsEffects(t *testing.T) {
	faults := []plan.Step{
		{Key: 1, Delivery: 1, Fault: plan.AckLost},
		{Key: 2, Delivery: 1, Fault: plan.Crash},
		{Key: 3, Delivery: 1, Fault: plan.AckLost}, {Key: 3, Delivery: 1, Fault: plan.Crash},
		{Key: 4, Delivery: 1, Fault: plan.Crash}, {Key: 4, Delivery: 2, Fault: plan.AckLost}, {Key: 4, Delivery: 3, Fault: plan.AckLost},
	}
	for mode, want := range map[plan.EffectMode]expected{
		// deliveries, acknowledgements lost, crashes; processed, duplicated, lost
		plan.AtMostOnce:  {7, 2, 3, 4, 1, 2}, // message 4 is acknowledged at its first delivery and has no effect
		plan.AtLeastOnce: {11, 3, 3, 8, 3, 0},
		plan.Committed:   {11, 3, 3, 5, 0, 0},
	} {
		steps := slices.Clone(faults)
		if mode != plan.AtMostOnce { // a delivery that crashes sends no acknowledgement
			steps = slices.DeleteFunc(steps, func(s plan.Step) bool { return s.Key == 3 && s.Fault == plan.AckLost })
		}
		p := &plan.Plan{Tier: plan.Chaos, Keys: make([]model.Key, 5), Steps: steps, Chaos: &plan.ChaosSettings{EffectModes: slices.Repeat([]plan.EffectMode{mode}, 5)}}
		if got := expectedCounts(p); got != want {
			t.Errorf("%s: %+v, want %+v", mode, got, want)
		}
	}
}

func TestImprobableRateIsReported(t *testing.T) {
	r := Row{AcksLost: 1_300, Crashes: 400}
	var reported []string
	r.checkRates(rowSettings{mode: plan.AtLeastOnce, ackLoss: 0.05}, 20_000, func(format string, a ...any) { reported = append(reported, format) })
	if len(reported) != 1 || !strings.Contains(reported[0], "5 sigma") {
		t.Errorf("reported %q, want one rate outside 5 sigma", reported)
	}
}
