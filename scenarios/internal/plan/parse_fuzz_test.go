package plan_test

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// drawnPlans has plans of every tier and fault class.
func drawnPlans() []*plan.Plan {
	planner := generate.NewPlanner(target.Profile{
		Contract: model.Contract{}.WithDefaults(), Fences: true, CommitsEffects: true, Releases: true, Extends: true, DeadLetters: true, Prunes: true,
	})
	drawn := []*plan.Plan{planner.Draw(1, plan.Stepped, 0), planner.Draw(1, plan.Stepped, 1), planner.Draw(1, plan.Concurrent, 0)}
	for _, class := range planner.Profile.FaultClasses() {
		drawn = append(drawn, planner.ChaosPlan(1, class, 0))
	}
	return drawn
}

// FuzzParse checks that a text that parses prints as a text that parses to the same plan, and that no text panics.
func FuzzParse(f *testing.F) {
	for _, p := range drawnPlans() {
		f.Add(p.Print())
		f.Add(p.OneLine())
	}
	f.Add(plan.Header + "\n\nend 0\n")
	f.Add(plan.Header + "; worker w1 zone=0; key k1 \"a; b\" \"\\x27\"; w1; w1 begin; begin k1; end 3")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := plan.Parse(text)
		if err != nil {
			return
		}
		for _, printed := range []string{p.Print(), p.OneLine()} {
			if again, err := plan.Parse(printed); err != nil || again.Print() != p.Print() {
				t.Fatalf("%q\nprints as %q\nwhich does not parse to the same plan: %v", text, printed, err)
			}
		}
		plan.WithoutUnusedKeysAndWorkers(p)
		plan.WithSimpleKeys(p)
		plan.JoinPruningBefore([]*plan.Plan{p, p.WithDeliveryNumbers()}, func(*plan.Plan) bool { return true })
		plan.JoinClockSteps(slices.Clone(p.Steps))
	})
}

func FuzzParseDrawn(f *testing.F) {
	f.Add(plan.Drawn{Tier: plan.Chaos, Class: plan.ClassAll, Seed: 7, Number: 3}.String() + "\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := plan.ParseDrawn(text); err == nil {
			if again, err := plan.ParseDrawn(d.String()); err != nil || again != d {
				t.Errorf("%v is read back as %v, %v", d, again, err)
			}
		}
	})
}
