package handwritten

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Unfinished is a plan in which one worker claims a message and makes no effect. The message is blocked if a second worker is refused.
type Unfinished struct {
	Causes []model.Cause
	Plan   *plan.Plan
}

const (
	// requestsOfClaim has room for a transaction with a few statements.
	requestsOfClaim = 6
	// A driver notices in another goroutine that its context has ended. On a busy machine the reply sometimes comes first.
	shutdownsAtRequest = 4
)

// UnfinishedMessages is for a store whose claim lasts for the whole dedup window.
func UnfinishedMessages(p target.Profile) (all []Unfinished) {
	add := func(afterClaim func(*planBuilder), causes ...model.Cause) {
		built := build(p, plan.Stepped, 2, func(b *planBuilder) {
			b.begin(1)
			afterClaim(b)
			b.begin(2)
		})
		generate.InsertPlanNumber(built, len(all))
		all = append(all, Unfinished{causes, built})
	}
	givesUp := func(b *planBuilder) {
		if b.Releases {
			b.call(1, model.Release)
			b.moveClock(b.ClockMargin())
		}
	}
	add(givesUp, model.FailedWork)
	add(givesUp, model.Shutdown)
	if p.Releases && p.HasServer { // the server may execute a request that the driver has given up, and the worker then releases nothing
		for request := 1; request <= requestsOfClaim; request++ {
			for range shutdownsAtRequest {
				add(func(b *planBuilder) {
					b.breakLastCall(requestFault{fault: plan.ContextCancelled, request: request})
					givesUp(b)
				}, model.Shutdown)
			}
		}
	}
	add(func(b *planBuilder) { b.add(plan.Step{Worker: 1, Verb: plan.CrashStep}) }, model.CrashedWorker)
	add(func(b *planBuilder) { b.last().Fault = plan.Unseen }, model.StoreError)
	if p.Releases && p.Contract.ClaimIsMark { // the duplicate is acknowledged before the first worker gives up
		add(func(*planBuilder) {}, model.FailedWork, model.Race)
	}
	return all
}

// HolderBesideCrash lets a live and a crashed worker outlast their leases. Its last two calls ask for their messages.
func HolderBesideCrash(p target.Profile) *plan.Plan {
	return build(p, plan.Stepped, 3, func(b *planBuilder) {
		b.useMessages(2)
		b.begin(1)
		b.key = 2
		b.begin(2)
		b.add(plan.Step{Worker: 2, Verb: plan.CrashStep})
		b.endLease()
		for b.key = 1; b.key <= 2; b.key++ {
			b.begin(3)
		}
	})
}
