package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// InLockstep returns the [Pairs] as plans for a store in the test's process, whose requests no proxy can order. It leaves out those
// in which something has to happen in the middle of a call. gap says what else it leaves out.
func InLockstep(p target.Profile) (all []*plan.Plan, gap string) {
	for _, pair := range Pairs(p, nil) {
		q := plan.With(pair.Before, slices.Concat(pair.Before.Steps, pair.After))
		at := slices.IndexFunc(q.Steps, func(s plan.Step) bool { return s.Stepwise })
		if pair.Then != nil || pair.LeaseEnd != nil || at < 0 || !q.Steps[at+1].Stepwise {
			continue
		}
		q.Tier = plan.Concurrent
		for i := range 2 {
			q.Steps[at+i].Stepwise, q.Steps[at+i].Lockstep = false, true
		}
		if p.RealTime && q.PrunesOldRecord() {
			gap = "a Prune in lockstep with another call, because each race would wait until its record is old"
			continue
		}
		generate.InsertPlanNumber(q, 0) // each run of it gets a new namespace
		all = append(all, q)
	}
	return all, gap
}
