package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// These plans explain a failure, and run in a namespace of their own. Each tests one possible cause.

func afterFailure(p target.Profile, tier plan.Tier, steps func(*planBuilder)) *plan.Plan {
	built := build(p, tier, 2, steps)
	generate.InsertPlanNumber(built, 0)
	return built
}

// FirstDeliveries handles a few new messages without any fault, in each way that completes one.
func FirstDeliveries(p target.Profile) *plan.Plan {
	const messages = 3
	return afterFailure(p, plan.Stepped, func(b *planBuilder) {
		b.key = 0
		b.longLease = true
		for _, completion := range []model.Kind{p.OneCall, model.Complete, model.CompleteClaim, model.CommitEffect, model.CompleteResult} {
			if !slices.Contains(p.Operations, completion) {
				continue
			}
			for range messages {
				b.key++
				if completion != p.OneCall {
					b.begin(1)
				}
				b.call(1, completion)
			}
		}
		b.useMessages(b.key)
	})
}

// RedeliveryAfterCrash asks for the message of a crashed worker, as late as the broker may redeliver it.
func RedeliveryAfterCrash(p target.Profile) *plan.Plan {
	return afterFailure(p, plan.Stepped, func(b *planBuilder) {
		b.begin(1)
		b.add(plan.Step{Worker: 1, Verb: plan.CrashStep})
		if !b.RealTime {
			b.moveClock(b.Contract.Redelivery)
		}
		b.begin(2)
	})
}

// PruneOfWarmUp prunes with a cut-off in the far past, which must leave a record of each state alone.
func PruneOfWarmUp(p target.Profile) *plan.Plan {
	return afterFailure(p, plan.Stepped, func(b *planBuilder) {
		b.key = 0
		b.longLease = true
		for _, state := range []model.State{model.Done, model.Processing, model.Dead} {
			if state == model.Processing && p.OneCall != "" {
				continue
			}
			if state == model.Dead && !p.DeadLetters {
				continue
			}
			b.key++
			b.prepareState(sweptCall{operation: b.beginning(), state: state})
			b.add(plan.Step{Worker: 2, Verb: model.Prune, By: -plan.FarFuture})
			b.begin(2)
		}
		b.useMessages(b.key)
	})
}

// TwoClaimsAtOnce lets two workers race for many messages: new ones, and ones whose lease is over. Nothing else happens, so
// a violation has only one reason.
func TwoClaimsAtOnce(p target.Profile) *plan.Plan {
	return afterFailure(p, plan.Concurrent, func(b *planBuilder) {
		b.useMessages(b.concurrentClaims())
		if p.OneCall == "" {
			for b.key = 2; b.key <= len(b.p.Keys); b.key += 2 {
				b.begin(1)
			}
			b.endLease()
		}
		b.claimAtOnce(1)
	})
}

// PlainCalls claims, releases, completes and prunes without any fault, as far as the store has these calls.
func PlainCalls(p target.Profile) *plan.Plan {
	return afterFailure(p, plan.Stepped, func(b *planBuilder) {
		b.longLease = true
		if b.Releases {
			b.begin(1)
			b.call(1, model.Release)
			b.useMessages(2)
			b.key = 2
		}
		b.begin(1)
		b.finish(1)
		if b.Prunes {
			b.call(1, model.Prune)
		}
	})
}
