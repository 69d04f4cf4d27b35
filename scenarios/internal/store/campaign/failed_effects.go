package campaign

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// withdrawFailedEffects takes back what a report says about failing effects, if none has failed.
func (g *Campaign) withdrawFailedEffects(r *checker.Report, t *Totals) {
	p := g.Planner.Profile
	why := t.whyNoEffectFailed(p)
	if why == "" {
		return
	}
	if g.Config.Shard.IsFirst() { // the other shards play no hand-written plans
		r.Gaps = slices.Insert(r.Gaps, 0, "handler faults inside the store's call: "+why)
	}
	r.HandWritten = without(r.HandWritten, handwritten.FailedEffects)
	if p.NeedsClaim && p.Infallible == "" {
		return // the effect can fail, so these plans stay in the scope, and the pass is partial without them
	}
	r.Scope.HandWritten = without(r.Scope.HandWritten, handwritten.FailedEffects)
	if p.OneCall != "" { // the plans of the class still run, because they also cancel contexts
		r.Scope.FaultClasses = without(r.Scope.FaultClasses, string(plan.ClassHandler))
	}
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}

// whyNoEffectFailed says why no history shows an effect that has failed inside a call. It is empty if one does, or if no call of
// the store makes an effect.
func (t *Totals) whyNoEffectFailed(p target.Profile) string {
	switch {
	case t.effectFailed || !p.MakesEffects():
		return ""
	case p.NeedsClaim && p.Infallible != "":
		return p.Infallible
	case p.NeedsClaim:
		return "no plan with such a fault has reached the effect"
	}
	return "a plan can fail the effect only if the code calls model.Effect.Err"
}
