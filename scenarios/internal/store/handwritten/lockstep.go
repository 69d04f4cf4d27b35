package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Lockstep has the races of a store in the test's process, whose requests no proxy can order. It lacks those in which time has to
// pass in the middle of a call.
type Lockstep struct {
	Pairs       []*plan.Plan
	Overtakings []*plan.Plan
	Gap         string // what else is left out
}

// InLockstep returns the [Pairs] and the [Overtakings] as plans.
func InLockstep(p target.Profile) (l Lockstep) {
	for _, pair := range Pairs(p, nil) {
		steps := pair.Before.Steps
		at := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Stepwise })
		if pair.Then == nil && pair.LeaseEnd == nil && steps[at+1].Stepwise {
			l.Pairs = l.with(l.Pairs, p, inLockstep(pair.Before, steps[:at], steps[at:], pair.After))
		}
	}
	for _, o := range Overtakings(p) {
		if o.LeaseEnd != nil {
			continue
		}
		before := o.Before.Steps[:len(o.Before.Steps)-1]
		for rivals := o.Rivals; len(rivals) > 0; rivals = slices.Concat(rivals[1:], rivals[0].Longer) {
			race := slices.Concat([]plan.Step{o.Call()}, rivals[0].Calls)
			l.Overtakings = l.with(l.Overtakings, p, inLockstep(o.Before, before, race, rivals[0].After))
		}
	}
	return l
}

// with adds a plan, unless it would take too long.
func (l *Lockstep) with(plans []*plan.Plan, p target.Profile, q *plan.Plan) []*plan.Plan {
	if p.RealTime && q.PrunesOldRecord() {
		l.Gap = "a Prune in lockstep with another call, because each race would wait until its record is old"
		return plans
	}
	return append(plans, q)
}

func inLockstep(of *plan.Plan, before, race, after []plan.Step) *plan.Plan {
	p := plan.With(of, slices.Concat(before, race, after))
	p.Tier, p.Keys = plan.Concurrent, slices.Clone(p.Keys)
	for i := range race {
		s := &p.Steps[len(before)+i]
		s.Stepwise, s.Lockstep = false, true
	}
	generate.InsertPlanNumber(p, 0) // each run of it gets a new namespace
	return p
}
