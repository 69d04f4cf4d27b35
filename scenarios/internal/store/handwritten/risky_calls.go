package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// RiskyCalls is a plan that makes the calls which an accepted risk can excuse, one at a time, each on a message of its own.
type RiskyCalls struct {
	Plan  *plan.Plan
	Calls []RiskyCall
}

// RiskyCall says where such a call is. The numbers are indexes of the plan's steps.
type RiskyCall struct {
	Finds history.Found
	Step  int
	// Proof is a Begin whose grant proves that the record is as intended. Either it makes the claim that the call finds, or it
	// shows that a message of the same age is forgotten.
	Proof int
	// Asks is a Begin after the end of every lease. It is refused only if the message is DONE.
	Asks int
	// IsUnclaimed says that no Begin came before the call. Its Proof is any grant.
	IsUnclaimed bool
}

// ObservedRisks returns the plans for the risks that the test accepts.
func ObservedRisks(p target.Profile) (plans []RiskyCalls) {
	c := p.Contract
	hasRisk := p.MayCompleteSilently() || c.Accepts(model.ReleaseAfterComplete)
	if !hasRisk || p.OneCall != "" || c.ClaimIsMark {
		return nil
	}
	add := func(steps func(*riskBuilder)) {
		var r riskBuilder
		built := build(p, plan.Stepped, 2, func(b *planBuilder) {
			r.planBuilder = b
			steps(&r)
		})
		generate.InsertPlanNumber(built, len(plans))
		plans = append(plans, RiskyCalls{built, r.calls})
	}
	if p.Releases && (c.ReleasesByKey || c.Accepts(model.ReleaseAfterComplete)) {
		add((*riskBuilder).releasesAfterDone)
	}
	for _, completion := range []model.Kind{model.Complete, model.CompleteClaim, model.CompleteResult} {
		if slices.Contains(p.Operations, completion) && p.MayCompleteSilently() && !c.NoLease {
			add(func(b *riskBuilder) { b.lateCompletions(completion) })
		}
	}
	return plans
}

type riskBuilder struct {
	*planBuilder
	calls []RiskyCall
	asked int // how many of the calls have their Asks step
}

// claim adds a Begin, and returns its step.
func (b *riskBuilder) claim(worker, key int) int {
	b.key = key
	b.begin(worker)
	return b.lastStep()
}

// risk lets worker 1 make a risky call on the current message.
func (b *riskBuilder) risk(kind model.Kind, finds history.Found, proof int) {
	b.call(1, kind)
	b.calls = append(b.calls, RiskyCall{Finds: finds, Step: b.lastStep(), Proof: proof})
}

// ask lets every lease end, and asks for the messages of the latest risky calls.
func (b *riskBuilder) ask() {
	b.endLease()
	for ; b.asked < len(b.calls); b.asked++ {
		call := &b.calls[b.asked]
		call.Asks = b.claim(2, b.p.Steps[call.Step].Key)
	}
}

// releasesAfterDone lets a worker release its own DONE, and that of its successor.
func (b *riskBuilder) releasesAfterDone() {
	const own, ofSuccessor = 1, 2
	b.useMessages(2)
	if !b.Contract.NoLease {
		b.claim(1, ofSuccessor)
		b.endLease()
		takeover := b.claim(2, ofSuccessor)
		b.finish(2)
		b.risk(model.Release, history.FoundDone, takeover)
	}
	claim := b.claim(1, own)
	b.finish(1)
	b.risk(model.Release, history.FoundDone, claim)
	b.ask()
}

// lateCompletions lets a completion find each record but DONE. It is late by a whole lease, which is later than in any race.
func (b *riskBuilder) lateCompletions(completion model.Kind) {
	const ( // the messages
		expired = iota + 1
		takenOver
		released
		forgotten
		sameAge // as forgotten; see [RiskyCall.Proof]
		warmUp
	)
	b.useMessages(warmUp)
	if b.Releases && !b.Contract.ReleasesByKey { // no worker completes after its release by key
		claim := b.claim(1, released)
		b.call(1, model.Release)
		b.risk(completion, history.FoundReleased, claim)
	}
	for _, key := range []int{warmUp, takenOver, forgotten} {
		b.claim(1, key)
	}
	claim := b.claim(1, expired)
	b.endLease()
	b.endLease()
	b.risk(completion, history.FoundExpired, claim)
	b.claim(2, warmUp) // a first takeover connects and prepares its statements, which can take most of a short lease
	takeover := b.claim(2, takenOver)
	b.risk(completion, history.FoundSuccessor, takeover)
	for _, key := range []int{forgotten, sameAge} {
		b.claim(2, key)
		b.finish(2)
	}
	b.ask()
	switch {
	case b.forgetAll():
		b.runJob() // a claim may only ignore the expired record
		proof := b.claim(2, sameAge)
		b.key = forgotten
		b.risk(completion, history.FoundNothing, proof)
		b.ask()
	case b.Releases && !b.HasServer:
		b.afterSuccessorsRelease(completion)
	case completion == model.Complete && b.Contract.AcceptsMissing:
		b.withoutClaim(claim)
	}
}

// withoutClaim completes a message that has never had a record. A store that never forgets has no other absent record, and the
// reply to a blind write, such as a SET or an upsert, does not show what it has found.
func (b *riskBuilder) withoutClaim(anyGrant int) {
	key := len(b.p.Keys) + 1
	b.useMessages(key)
	b.key = key
	b.risk(model.Complete, history.FoundNothing, anyGrant)
	b.last().Claim = plan.NoClaim
	b.calls[len(b.calls)-1].IsUnclaimed = true
	b.ask()
}

// afterSuccessorsRelease is a way to an absent record in a store that never forgets, because a release in memory deletes the record.
func (b *riskBuilder) afterSuccessorsRelease(completion model.Kind) {
	key := len(b.p.Keys) + 1
	b.useMessages(key)
	b.claim(1, key)
	b.endLease()
	takeover := b.claim(2, key)
	b.call(2, model.Release)
	b.risk(completion, history.FoundNothing, takeover)
	b.ask()
}

// forgetAll lets the store forget each DONE message. It returns false if a plan cannot do that.
func (b *planBuilder) forgetAll() bool {
	window := b.Contract.Window
	switch {
	case b.Contract.Retention == model.UntilPruned && !b.Prunes:
		return false
	case b.Contract.Retention == model.UntilPruned && b.RealTime:
		b.add(plan.Step{Worker: 2, Verb: model.Prune})
	case b.Contract.Retention == model.UntilPruned:
		b.pruneAll()
	case !b.RealTime || b.Ages:
		b.moveClock(3*window + b.ClockMargin()) // see [model.Contract.ExpiresLate]
	case window <= b.MaxWait():
		b.moveClock(window)
	default:
		return false
	}
	b.endExpired()
	return true
}
