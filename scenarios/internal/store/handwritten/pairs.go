package handwritten

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Pair is a start of the search: a record in a state, and the calls of two workers that race for it.
type Pair struct {
	// Before reaches the state, and begins the first call of each worker stepwise.
	Before *plan.Plan
	// Then is a further stepwise call of worker 2, for a record that changes twice behind the back of worker 1.
	Then []plan.Step
	// After asks what has become of the record.
	After []plan.Step
	// LeaseEnd moves the server's clock past the lease before the first request of worker 2; nil: it does not end. In the search it
	// also begins that call, because the lease of a call that spans the wait may have ended in it. Until then a call on another
	// message stands in.
	LeaseEnd []plan.Step
	Alike    bool // both workers do the same
}

// startState is a state of a record, with the calls that change it. Two calls that change nothing cannot race.
type startState struct {
	reach        func(*planBuilder)
	changedBy    []model.Kind
	partners     []model.Kind     // nil: every operation
	then         model.Kind       // changes the record again after the first of changedBy
	claim        plan.ClaimChoice // that worker 2 presents
	claimed      bool             // there is a claim to present
	leaseEnds    bool             // during the call of worker 1
	expires      bool             // the record is about to end, and worker 2 only lets that time pass
	otherPayload bool             // of worker 1
}

func storeStates(p target.Profile) []startState {
	claims := []model.Kind{model.Begin, model.BeginAs}
	ofOwner := []model.Kind{model.Complete, model.CompleteClaim, model.CommitEffect, model.CompleteResult, model.Release, model.Extend, model.Bury}
	finishing := (&planBuilder{Profile: p}).finishing()
	claimAnd := func(then model.Kind) func(*planBuilder) {
		return func(b *planBuilder) { b.begin(1); b.call(1, then) }
	}
	all := []startState{{changedBy: claims, then: finishing}}
	if !p.Contract.NoLease {
		all = append(all,
			startState{reach: func(b *planBuilder) { b.expiredClaim(2) }, changedBy: claims, then: finishing, claimed: true},
			startState{reach: func(b *planBuilder) { b.begin(1) }, changedBy: ofOwner, partners: claims[:1], claimed: true, leaseEnds: true},
			startState{reach: func(b *planBuilder) { b.expiredClaim(2); b.begin(1) }, changedBy: []model.Kind{finishing}, partners: ofOwner, claimed: true},
			startState{changedBy: claims[:1], partners: claims[:1], leaseEnds: true})
	}
	if p.Fingerprints {
		all = append(all, startState{changedBy: claims[:1], partners: claims[:1], then: finishing, otherPayload: true},
			startState{reach: func(b *planBuilder) { b.expiredClaim(2) }, changedBy: claims[:1], claimed: true, otherPayload: true})
	}
	all = append(all, expiringStates(p, ofOwner)...)
	// A heartbeat and its worker present the same claim.
	all = append(all, startState{reach: func(b *planBuilder) { b.begin(1) }, changedBy: ofOwner, claim: plan.Handed, claimed: true},
		startState{reach: (*planBuilder).oldRecord, changedBy: []model.Kind{model.Prune, model.Begin}, then: model.Begin, claim: plan.Handed, claimed: true})
	if p.Releases {
		all = append(all, startState{reach: claimAnd(model.Release), changedBy: claims[:1], claim: plan.Handed, claimed: true})
	}
	if p.DeadLetters {
		all = append(all, startState{reach: claimAnd(model.Bury), changedBy: []model.Kind{model.Replay}, then: model.Begin, claim: plan.Handed, claimed: true})
	}
	return all
}

// expiringStates let a record end inside a call, or before a race. In real time the chaos tier does that, but data ages only between
// its rounds. Most of the time passes before the call, because a lease may begin at any instant of it.
func expiringStates(p target.Profile, ofOwner []model.Kind) (all []startState) {
	if !p.AgesLeases {
		return nil
	}
	begin := []model.Kind{(&planBuilder{Profile: p}).beginning()}
	add := func(calls []model.Kind, isDone bool, end time.Duration) {
		reach := func(b *planBuilder) {
			b.begin(1)
			if isDone {
				b.finish(1)
			}
			b.moveClock(end - b.ClockMargin())
		}
		for _, call := range calls {
			all = append(all, startState{reach: reach, changedBy: []model.Kind{call}, partners: begin, claimed: true, expires: true})
		}
	}
	if !p.Contract.NoLease {
		add(slices.Concat(begin, ofOwner), false, p.FixedLease)
	}
	if p.Contract.Retention == model.ByItself {
		add(begin, true, p.Contract.Window)
		add(begin, false, p.Contract.Window)
		all = append(all, startState{changedBy: begin, partners: begin, reach: func(b *planBuilder) {
			b.begin(1)
			b.finish(1)
			b.moveClock(p.Contract.Window + b.ClockMargin())
		}})
	}
	return all
}

// deliveryStates are those of an inbox or a consumer. Its unfinished states come from a fault after each of the commits.
func deliveryStates(p target.Profile, commits []int) []startState {
	delivery := []model.Kind{p.OneCall}
	all := []startState{{changedBy: delivery}, {reach: (*planBuilder).oldRecord, changedBy: []model.Kind{model.Prune, p.OneCall}, then: p.OneCall}}
	if len(commits) > 0 {
		all = append(all, startState{changedBy: delivery, partners: delivery, leaseEnds: true})
	}
	for _, requests := range commits {
		for _, fault := range []plan.Fault{plan.Crash, plan.ServerError} {
			all = append(all, startState{changedBy: delivery, partners: delivery, reach: func(b *planBuilder) {
				b.stepwise(1, p.OneCall)
				for range requests + 1 {
					b.add(plan.Step{Worker: 1, Verb: plan.NextStep})
				}
				b.last().Fault = fault
				b.add(plan.Step{Worker: 1, Verb: plan.ContinueStep})
				b.endAnyLease()
			}})
		}
	}
	return all
}

// Pairs lists the starts of the search, the commonest races first. commits are the numbers of steps after which a delivery to an
// inbox or a consumer is outside a transaction and not over.
func Pairs(p target.Profile, commits []int) []Pair {
	states := storeStates(p)
	if p.OneCall != "" {
		states = append(deliveryStates(p, commits), expiringStates(p, nil)...)
	}
	var all []Pair
	for _, s := range states {
		can := func(k model.Kind) bool {
			return slices.Contains(p.Operations, k) && (s.claimed || !k.Fenced()) && (k != model.Prune || p.Contract.Retention == model.UntilPruned)
		}
		for i, first := range s.changedBy {
			for _, second := range p.Operations {
				if s.claim == plan.Handed && p.Contract.ReleasesByKey && endOneClaimTwice(first, second) {
					continue
				}
				if can(first) && can(second) && !slices.Contains(s.changedBy[:i], second) && (s.partners == nil || slices.Contains(s.partners, second)) {
					all = append(all, s.pair(p, first, second, ""))
				}
			}
			if i == 0 && s.then != "" && can(first) && !p.Lacks(s.then) {
				all = append(all, s.pair(p, first, first, s.then))
			}
		}
	}
	return all
}

// endOneClaimTwice reports whether one call is a release, and the other one a call that no worker makes after a release by key.
func endOneClaimTwice(first, second model.Kind) bool {
	ends := func(k model.Kind) bool { return k == model.Release || k == model.Complete }
	return ends(first) && ends(second) && (first == model.Release || second == model.Release)
}

func (s *startState) pair(p target.Profile, first, second, then model.Kind) Pair {
	pair := Pair{Alike: first == second && then == "" && !s.leaseEnds && !s.expires && !s.otherPayload && (!s.claimed || first == model.Prune)}
	pair.Before = build(p, plan.Stepped, 2, func(b *planBuilder) {
		b.longLease = p.RealTime && !s.leaseEnds // a busy machine must not end it
		if s.reach != nil {
			s.reach(b)
		}
		b.stepwise(1, first)
		b.last().OtherPayload = s.otherPayload
		secondCall := func() {
			b.longLease = p.RealTime
			if b.stepwise(2, second); second.Fenced() {
				b.last().Claim = s.claim
			}
		}
		switch {
		case s.expires:
			b.useMessages(2)
			b.onMessage(2, secondCall)
			pair.LeaseEnd = b.aside(func() { b.moveClock(2 * b.ClockMargin()) })
		case s.leaseEnds && p.ServerClock:
			pair.LeaseEnd = b.aside(func() { b.endAnyLease(); secondCall() })
			b.useMessages(2)
			b.onMessage(2, secondCall)
		case s.leaseEnds:
			b.endAnyLease() // worker 1 has read its clock already
			fallthrough
		default:
			secondCall()
		}
		pair.After = b.aside(b.askForRecord)
		if then != "" {
			pair.Then = b.aside(func() { b.stepwise(2, then) })
		}
	})
	return pair
}

// aside returns steps instead of adding them to the plan.
func (b *planBuilder) aside(add func()) []plan.Step {
	from := len(b.p.Steps)
	add()
	steps := slices.Clone(b.p.Steps[from:])
	b.p.Steps = b.p.Steps[:from]
	return steps
}

func (b *planBuilder) onMessage(key int, add func()) {
	before := b.key
	b.key = key
	add()
	b.key = before
}

func (b *planBuilder) stepwise(worker int, operation model.Kind) {
	b.call(worker, operation)
	if b.last().Stepwise = true; operation == model.Extend && !b.RealTime && b.FixedLease == 0 {
		b.last().Lease *= time.Duration(1 + worker) // so that it changes the record
	}
}

func (b *planBuilder) expiredClaim(worker int) {
	long := b.longLease
	b.longLease = false
	b.begin(worker)
	b.endLease()
	b.longLease = long
}

// oldRecord makes the message DONE before the cut-off of the next Prune.
func (b *planBuilder) oldRecord() {
	b.prepareState(sweptCall{operation: model.Prune, state: model.Done})
}

// endAnyLease also ends the lease of a consumer, whose length the kit does not know.
func (b *planBuilder) endAnyLease() {
	switch {
	case b.OneCall == "":
		b.endLease()
	case b.RealTime:
		b.moveClock(min(b.Contract.Redelivery, b.MaxWait()))
	default:
		b.moveClock(b.Contract.Redelivery)
	}
}

// askForRecord shows a lost update. Both workers call, so that both have a connection again after a fault.
func (b *planBuilder) askForRecord() {
	b.begin(1)
	if b.Contract.NoRecord || b.Contract.NoTimes { // a refusal does not tell whose claim it is
		b.finish(2)
	}
	if !b.RealTime {
		b.endAnyLease()
	}
	b.begin(2)
}

// OneDelivery begins a delivery to an inbox or a consumer stepwise.
func OneDelivery(p target.Profile) *plan.Plan {
	return build(p, plan.Stepped, 1, func(b *planBuilder) { b.stepwise(1, p.OneCall) })
}

// LockHolders lists pairs in which worker 1 may lock an expired claim that worker 2 wants to take over.
func LockHolders(p target.Profile) (all []Pair) {
	for _, holder := range p.Operations {
		if p.OneCall != "" || p.Contract.NoLease || holder == model.Prune || holder == model.Lookup {
			continue
		}
		var pair Pair
		pair.Before = build(p, plan.Stepped, 2, func(b *planBuilder) {
			b.expiredClaim(1)
			b.stepwise(1, holder)
			b.stepwise(2, model.Begin)
			pair.LeaseEnd = b.aside(b.endLease)
		})
		all = append(all, pair)
	}
	return all
}
