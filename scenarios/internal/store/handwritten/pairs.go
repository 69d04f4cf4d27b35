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
	// Then is a further stepwise call of worker 2, so that the record changes twice during the call of worker 1.
	Then []plan.Step
	// After asks what has become of the record.
	After []plan.Step
	// LeaseEnd moves the server's clock past the lease before the first request of worker 2; nil: the lease does not end.
	//
	// If the call of worker 2 spanned that wait, its own lease might end in it. So in the search, LeaseEnd also begins that call.
	// Until then, worker 2 has a call on another message as a placeholder.
	LeaseEnd []plan.Step
	Alike    bool // both workers do the same
	// IsRepeated says for each worker that it makes the same call in an earlier pair of this state.
	IsRepeated [2]bool
}

// Pairs lists the starts of the search, the commonest races first. commits are the numbers of steps after which a delivery to an
// inbox or a consumer is outside a transaction and not over.
func Pairs(p target.Profile, commits []int) (pairs []Pair) {
	states := storeStates(p)
	if p.OneCall != "" {
		states = deliveryStates(p, commits)
	}
	for _, s := range states {
		var earlier []callPair
		for _, calls := range s.callPairs(&p) {
			pair := s.pair(p, calls)
			pair.IsRepeated = calls.repeats(earlier)
			pairs = append(pairs, pair)
			if !calls.prunes() { // the search may have to leave out the pairs that prune
				earlier = append(earlier, calls)
			}
		}
	}
	return pairs
}

// callPair is a call of worker 1 and one of worker 2. then is a further call of worker 2, or empty.
type callPair struct{ first, second, then model.Kind }

func (c callPair) prunes() bool { return c.first == model.Prune || c.second == model.Prune }

// repeats returns [Pair.IsRepeated]. A pair with a third call is the only one of its kind.
func (c callPair) repeats(earlier []callPair) [2]bool {
	if c.then != "" {
		return [2]bool{}
	}
	return [2]bool{
		slices.ContainsFunc(earlier, func(e callPair) bool { return e.first == c.first }),
		slices.ContainsFunc(earlier, func(e callPair) bool { return e.second == c.second }),
	}
}

// callPairs pairs each call that changes the record with each call of the other worker. Two calls that change nothing cannot race.
func (s *startState) callPairs(p *target.Profile) (pairs []callPair) {
	firsts, seconds := s.racers(p)
	isSymmetric := s.late == 0 && !s.otherPayload
	for _, first := range firsts {
		for _, second := range seconds {
			isMirrored := isSymmetric && slices.Contains(pairs, callPair{first: second, second: first})
			endsTwice := s.second.isHanded && p.Contract.ReleasesByKey && endOneClaimTwice(first, second)
			if !isMirrored && !endsTwice {
				pairs = append(pairs, callPair{first: first, second: second})
			}
		}
	}
	if s.late != 0 || s.expires || s.second.isHanded {
		return pairs
	}
	return append(pairs, s.changedTwice(p, firsts)...)
}

// racers returns the calls of both workers. Pairs are costly, because they are searched with faults. So a successor only goes on with
// its delivery, and after the end of a claim only the usual calls begin a race. The other calls meet in the overtakings.
func (s *startState) racers(p *target.Profile) (firsts, seconds []model.Kind) {
	first, second := s.viewOf(p, 1), s.viewOf(p, 2)
	firsts, seconds = filterCalls(first.calls(), first.changes), second.calls()
	switch {
	case s.expires: // a claim changes the record once it has ended
		asksOrChanges := func(k model.Kind) bool { return first.asks(k) || first.changes(k) }
		return filterCalls(first.calls(), asksOrChanges), filterCalls(seconds, second.asks, second.isUsual)
	case s.late == 1:
		return firsts, filterCalls(seconds, second.changes, second.delivers)
	case s.late == 2:
		return filterCalls(firsts, first.delivers), filterCalls(seconds, usesClaim)
	case s.second.stage == completed, s.second.stage == finished:
		return filterCalls(firsts, first.isUsual), seconds
	}
	return firsts, seconds
}

// changedTwice lets worker 2 make the same call as worker 1, and then take the message one state further.
func (s *startState) changedTwice(p *target.Profile, firsts []model.Kind) []callPair {
	for _, same := range s.viewOf(p, 2).sequences(2) {
		if !slices.Contains(firsts, same.call) {
			continue
		}
		for _, then := range same.longer {
			claimsRecord := then.after.record == held && same.after.record != held
			if then.after.record == done || claimsRecord {
				return []callPair{{same.call, same.call, then.call}}
			}
		}
	}
	return nil
}

// endOneClaimTwice reports whether one call is a release, and the other one a call that no worker makes after a release by key.
func endOneClaimTwice(first, second model.Kind) bool {
	endsClaim := func(k model.Kind) bool { return k == model.Release || k == model.Complete }
	hasRelease := first == model.Release || second == model.Release
	return hasRelease && endsClaim(first) && endsClaim(second)
}

// isAlike reports whether both workers do the same, so that the search can let worker 1 begin.
func (s *startState) isAlike(calls callPair) bool {
	if calls.first != calls.second || calls.then != "" {
		return false
	}
	if s.leaseEnds || s.expires || s.otherPayload {
		return false
	}
	return !s.hasClaim() || calls.first == model.Prune
}

func (s *startState) pair(p target.Profile, calls callPair) Pair {
	pair := Pair{Alike: s.isAlike(calls)}
	pair.Before = build(p, plan.Stepped, 2, func(b *planBuilder) {
		b.longLease = p.RealTime && !s.leaseEnds // a busy machine must not end it
		s.prepare(b, calls.first, calls.second)
		b.stepwise(1, calls.first)
		b.last().OtherPayload = s.otherPayload
		secondCall := func() {
			b.longLease = p.RealTime
			b.stepwise(2, calls.second)
			b.present(s.second)
		}
		switch {
		case s.expires:
			b.useMessages(2)
			b.onMessage(2, secondCall)
			pair.LeaseEnd = b.captureSteps(func() { b.moveClock(2 * b.ClockMargin()) })
		case s.leaseEnds && p.ServerClock:
			pair.LeaseEnd = b.captureSteps(func() {
				b.endAnyLease()
				secondCall()
			})
			b.useMessages(2)
			b.onMessage(2, secondCall)
		case s.leaseEnds:
			b.endAnyLease() // worker 1 has read its clock already
			secondCall()
		default:
			secondCall()
		}
		pair.After = b.captureSteps(b.askForRecord)
		if calls.then != "" {
			pair.Then = b.captureSteps(func() { b.stepwise(2, calls.then) })
		}
	})
	return pair
}

// present lets the last call present the claim of this holder.
func (b *planBuilder) present(h holder) {
	if h.isHanded && b.last().Verb.Fenced() {
		b.last().Claim = plan.Handed
	}
}

// captureSteps returns the steps that add builds, and keeps them out of the plan.
func (b *planBuilder) captureSteps(add func()) []plan.Step {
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
	b.last().Stepwise = true
	if operation == model.Extend && !b.RealTime && b.FixedLease == 0 {
		b.last().Lease *= time.Duration(1 + worker) // so that it changes the record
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
func LockHolders(p target.Profile) (pairs []Pair) {
	if p.OneCall != "" || p.Contract.NoLease {
		return nil
	}
	for _, holder := range p.Operations {
		if holder == model.Prune || holder == model.Lookup {
			continue
		}
		var pair Pair
		pair.Before = build(p, plan.Stepped, 2, func(b *planBuilder) {
			b.expiredClaim(1)
			b.stepwise(1, holder)
			b.stepwise(2, model.Begin)
			pair.LeaseEnd = b.captureSteps(b.endLease)
		})
		pairs = append(pairs, pair)
	}
	return pairs
}
