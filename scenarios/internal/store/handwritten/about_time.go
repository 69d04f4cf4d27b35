package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// AboutTime returns plans that ask for a message before and after each time that a call of the store can write.
func AboutTime(p target.Profile) (plans []*plan.Plan) {
	for _, c := range singlePlans(p) {
		if slices.Contains([]string{leaseEnds, pruneEndsWindow, ttlEndsWindow}, c.Name) {
			plans = append(plans, c.Plan)
		}
	}
	if p.Releases {
		plans = append(plans, build(p, plan.Stepped, 2, (*planBuilder).releasedMessage))
	}
	if p.OneCall == "" && !p.Contract.NoLease {
		plans = append(plans, build(p, plan.Stepped, 3, (*planBuilder).laterLeases))
	}
	for i, built := range plans {
		generate.InsertPlanNumber(built, i)
	}
	return plans
}

// laterLeases tries the lease of an extension, and then that of a takeover.
func (b *planBuilder) laterLeases() {
	b.begin(1)
	if b.Extends {
		b.call(1, model.Extend)
	}
	for worker := 2; worker <= 3; worker++ {
		b.begin(worker)
		b.endLease()
		b.begin(worker)
	}
}
