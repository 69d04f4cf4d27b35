package plan_test

import (
	"math"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestNameOfDrawnPlanParses(t *testing.T) {
	for _, d := range []plan.Drawn{
		{Tier: plan.Stepped, Seed: math.MaxUint64, Number: 64}, {Tier: plan.Concurrent}, {Tier: plan.Chaos, Class: plan.ClassServerCrash, Seed: 1, Number: 2},
	} {
		for _, text := range []string{d.String(), d.String() + "\n"} {
			if parsed, err := plan.ParseDrawn(text); err != nil || parsed != d {
				t.Errorf("%q: %+v, %v, want %+v", text, parsed, err, d)
			}
		}
	}
	for _, text := range []string{
		"", plan.Header, plan.Header + "; end 0", plan.Header + "; drawn tier=stepped seed=1", plan.Header + "; drawn tier=stepped seed=1 number=-1",
		plan.Header + "; drawn tier=stepped seed=1 number=2 more", plan.Header + "; drawn tier=stepped seed=1 number=2; end 0",
	} {
		if d, err := plan.ParseDrawn(text); err == nil {
			t.Errorf("%q was read as %+v", text, d)
		}
	}
}
