package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Lockstep has the races for a store in the test's process. No proxy can order the work of such a store, so both workers begin at
// the same moment. Races in which time has to pass in the middle of a call are left out.
type Lockstep struct {
	Pairs []*plan.Plan
	// Overtakings are groups of plans that can share a run, because they differ only in the rival's calls.
	Overtakings [][]*plan.Plan
	Gap         string // what else is left out
}

// InLockstep returns the [Pairs] and the [Overtakings] as plans.
func InLockstep(p target.Profile) (l Lockstep) {
	takesTooLong := func(q *plan.Plan) bool {
		if !p.RealTime || !q.PrunesOldRecord() {
			return false
		}
		l.Gap = "a forced race of a Prune with another call, because each race would wait until its record is old"
		return true
	}
	for _, pair := range Pairs(p, nil) {
		steps := pair.Before.Steps
		at := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Stepwise })
		if pair.Then == nil && pair.LeaseEnd == nil && steps[at+1].Stepwise {
			l.Pairs = append(l.Pairs, inLockstep(pair.Before, steps[:at], steps[at:], pair.After))
		}
	}
	l.Pairs = slices.DeleteFunc(l.Pairs, takesTooLong)
	for _, o := range Overtakings(p) {
		for _, group := range o.inLockstep() {
			if len(group) > 0 && !takesTooLong(group[0]) {
				l.Overtakings = append(l.Overtakings, group)
			}
		}
	}
	return l
}

// inLockstep keeps the plans with a Prune apart, because their messages need times of their own.
func (o *Overtaking) inLockstep() [][]*plan.Plan {
	if o.LeaseEnd != nil {
		return nil
	}
	var plain, pruning []*plan.Plan
	before := o.Before.Steps[:len(o.Before.Steps)-1]
	queue := o.Rivals // breadth first, so the shortest sequences come first
	for len(queue) > 0 {
		rival := queue[0]
		queue = slices.Concat(queue[1:], rival.Longer)
		race := slices.Concat([]plan.Step{o.Call()}, rival.Calls)
		p := inLockstep(o.Before, before, race, rival.After)
		if slices.ContainsFunc(race, func(s plan.Step) bool { return s.Verb == model.Prune }) {
			pruning = append(pruning, p)
		} else {
			plain = append(plain, p)
		}
	}
	return [][]*plan.Plan{plain, pruning}
}

func inLockstep(base *plan.Plan, before, race, after []plan.Step) *plan.Plan {
	p := plan.With(base, slices.Concat(before, race, after))
	p.Tier = plan.Concurrent
	p.Keys = slices.Clone(p.Keys)
	for i := range race {
		s := &p.Steps[len(before)+i]
		s.Stepwise, s.Lockstep = false, true
	}
	generate.InsertPlanNumber(p, 0) // each run of it gets a new namespace
	return p
}
