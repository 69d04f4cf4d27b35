package handwritten

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Case is one hand-written plan, or one plan of the fault sweep.
type Case struct {
	Name string // as reports print it
	Plan *plan.Plan
	// BreaksServer is set if no other plan can run on the server at the same time.
	BreaksServer bool
	// Afresh asks for a namespace that no plan has used, because another plan may have the same messages.
	Afresh bool
	// FollowUp returns the case that continues this one, once it is known how the calls used their connections. It may be
	// nil or return nil.
	FollowUp func(calls plan.Traffic) *Case
	// Places are the faults that a follow-up of the fault sweep tries, for [FaultCoverage].
	Places []checker.FaultPlace
	// Gap says what the case leaves out because there is too much of it; empty: nothing.
	Gap string
}

// All returns the plans that every run begins with, in this order.
func All(p target.Profile) []Case {
	all := append(singlePlans(p), faultSweep(p)...)
	// The concurrent plans come last, because a violation is easier to read if a stepped plan shows it, too.
	all = append(all, Case{Name: "six consumers at once handle a message once", Plan: build(p, plan.Concurrent, 6, (*planBuilder).sixConcurrentWorkers)})
	if p.OneCall != "" && p.Infallible == "" {
		all = append(all, Case{Name: FailedEffects, Plan: build(p, plan.Concurrent, 2, (*planBuilder).failuresAtOnce)})
	}
	for i := range all {
		generate.InsertPlanNumber(all[i].Plan, i)
	}
	return all
}

// Gaps says where the plans of [All] end for this store.
func Gaps(p target.Profile) []string {
	messages, _ := manyMessages(p)
	gaps := []string{fmt.Sprintf("a cache or a Prune with a limit above %d records would go unnoticed", messages-1)}
	switch {
	case p.CallsInTime > 0 && (messages < messagesOnServer || !p.HasRequests() && messages < messagesInProcess):
		gaps[0] = "Budget: the store is slow, so " + gaps[0]
	case Flood(p) != nil && p.Prunes:
		gaps[0] = fmt.Sprintf("a Prune with a limit above %d records would go unnoticed", messages-1)
	case Flood(p) != nil:
		gaps = nil
	}
	if p.Contract.Cap > 0 {
		gaps = append(gaps, "Cap: races and faults in a full store")
	}
	if p.Releases && p.Contract.ClaimIsMark {
		gaps = append(gaps, "a worker that releases after the dedup window: it would remove the next mark")
	}
	if p.Releases && p.Contract.ReleasesByKey {
		gaps = append(gaps, "a worker that repeats its release: Release takes no fencing token, so it would end the next worker's claim")
	}
	if p.AgesLeases && 0 < p.FixedLease && p.FixedLease < 3*p.ClockMargin() {
		gaps = append(gaps, "what a Begin leaves if the old record ends inside it: that needs a lease of at least "+(3*p.ClockMargin()).String())
	}
	if p.HasJob() && !p.RacesPrune() {
		gaps = append(gaps, "all orders and faults of Prune, because each would wait for the TTL")
	}
	if p.RealTime && p.Ages {
		gaps = append(gaps, "a TTL that ends during a call or beside another one: with a TTL of a second, random plans reach that")
	}
	if p.RealTime {
		why := "Advance is not set"
		if p.NeedsClaim {
			why = "the store does not go by Call.Now"
		}
		gaps = append(gaps, why+": plans that would wait long were left out (many takeovers of one message, a broker outage longer than the window, batches with unfinished messages, a Prune of many records)")
	}
	if p.OneCall == "" && !p.Contract.NoLease {
		gaps = append(gaps, "a lease of zero was not tried, because stores give it different meanings")
	}
	return gaps
}

// ConfusableIDs names the plans with keys that look alike.
const ConfusableIDs = "confusable message ids stay apart, and Prune removes them all"

const (
	leaseEnds       = "a crash holds the message until its lease ends"
	pruneEndsWindow = "prune defines the window"
	ttlEndsWindow   = "the TTL defines the window"
)

func singlePlans(p target.Profile) []Case {
	var all []Case
	add := func(name string, workers int, steps func(*planBuilder)) *Case {
		all = append(all, Case{Name: name, Plan: build(p, plan.Stepped, workers, steps)})
		return &all[len(all)-1]
	}
	add("a duplicate delivery is handled once", 3, (*planBuilder).duplicateDelivery)
	if p.Releases && p.Contract.ReleasesByKey && !p.Contract.ClaimIsMark { // early, because a run can go on past these risks, but not past each bug
		add("a worker releases after its lease", 3, (*planBuilder).lateRelease)
		add("a worker releases after its completion", 2, (*planBuilder).deferredRelease)
	}
	if (p.Fences || p.CommitsEffects) && !p.Contract.NoLease && !p.RealTime && p.Contract.MaxAttempts == 0 {
		// It comes early, because the tokens are still short in a new namespace.
		add("the first owner stays refused after many takeovers", 2, (*planBuilder).staleTokens)
	}
	if p.OneCall == "" {
		add("a duplicate whose context has ended is not granted", 2, (*planBuilder).endedContexts)
	}
	add("unusual amounts and results are kept, and no reason changes a state", 2, (*planBuilder).edgeValues)
	if p.Replays {
		add("a duplicate gets the result of its own message", 2, func(b *planBuilder) { b.keptResults(plan.NilBytes, plan.NilBytes) })
	}
	if p.UnusualResults != nil {
		add("a duplicate gets an unusual result whole", 2, func(b *planBuilder) { b.keptResults(p.UnusualResults...) })
	}
	if p.Fingerprints {
		add("a key with another payload is refused, and changes nothing", 2, (*planBuilder).otherPayloads)
	}
	for _, groups := range confusableGroups(p) {
		add(ConfusableIDs, 2, func(b *planBuilder) { b.confusableMessages(groups) })
	}
	if p.OneCall == "" && !p.Contract.NoLease {
		add("a handler that fails twice is tried a third time", 1, (*planBuilder).twoFailures)
		add(leaseEnds, 3, (*planBuilder).workerCrash)
	}
	if p.OneCall == "" && p.Contract.LeaseIsRecord {
		add("a late completion is refused or kept", 2, (*planBuilder).vanishedClaim)
	}
	if c := p.Contract; p.OneCall == "" && !c.NoLease && !c.LeaseIsRecord && mayPurgeClaims(p) {
		add("a completion after the claim was purged is refused or kept", 2, (*planBuilder).purgedClaim)
	}
	if p.Releases {
		add("a released message can be claimed again", 2, (*planBuilder).releasedMessage)
		add("a stale release changes nothing", 3, (*planBuilder).staleReleases)
	}
	if p.OneCall == "" && !p.Contract.NoLease && p.MayCompleteSilently() {
		add("later calls show what a late completion did", 3, (*planBuilder).lateCompletion)
	}
	if p.OneCall != model.ApplyOnce && !p.Contract.NoLease && !p.RealTime {
		add("a message is tried again after many failures", 1, (*planBuilder).manyFailures)
	}
	_, many := manyMessages(p)
	add(many, 1, (*planBuilder).manyMessages)
	if p.ServerClock && p.OneCall == "" {
		add("a worker's wrong clock does not change its lease", 3, (*planBuilder).skewedClocks)
	}
	if p.Prunes && p.Contract.Retention == model.UntilPruned {
		add(pruneEndsWindow, 2, (*planBuilder).pruneAroundWindow)
	}
	if p.OneCall != model.Deliver && p.Contract.Retention == model.ByItself && !p.WindowIsTooLong() {
		add(ttlEndsWindow, 2, (*planBuilder).expiryAroundWindow)
	}
	if p.HasJob() && p.RacesPrune() && !p.Contract.NoLease {
		add("the clean-up job spares live claims and young records", 2, (*planBuilder).jobBesideClaims)
	}
	if p.Batches && !p.RealTime {
		add("one message of a batch is DONE or unfinished, the others are new", 2, (*planBuilder).mixedBatches)
	}
	if !p.RealTime {
		add("a message waits in the broker for longer than the window", 2, (*planBuilder).brokerOutage)
	}
	if p.MakesEffects() && p.Infallible == "" {
		add(FailedEffects, 2, (*planBuilder).failedEffects)
		if p.CommitsEffects && !p.Contract.NoLease {
			add(FailedEffects, 3, (*planBuilder).lateFailure)
		}
		if p.Batches {
			add(FailedEffects, 2, (*planBuilder).failureInBatch)
		}
	}
	if p.Restarts() {
		add("acknowledged records survive a crash of the server", 2, (*planBuilder).serverCrash).BreaksServer = true
	}
	return all
}

func (b *planBuilder) duplicateDelivery() {
	b.begin(1)
	b.finish(1)
	b.begin(2)
	b.begin(3)
}

// endedContexts lets a duplicate of a held message and of a DONE one meet each end of a context. A store may take a timeout for a
// reason to go on without its server, or clean up a record that is not its own.
func (b *planBuilder) endedContexts() {
	b.useMessages(4)
	b.longLease = true
	for b.key = 1; b.key <= 4; b.key++ {
		b.begin(1)
		if b.key > 2 {
			b.finish(1)
		}
		b.begin(2)
		b.last().Cancelled, b.last().TimedOut = true, b.key%2 == 0
		b.begin(2)
	}
}

// twoFailures lets a handler fail twice. A failed handler keeps its claim until the lease ends.
func (b *planBuilder) twoFailures() { b.failBeforeSuccess(2) }

func (b *planBuilder) failBeforeSuccess(failures int) {
	for range failures {
		b.begin(1)
		b.endLease()
	}
	b.begin(1)
	b.finish(1)
	b.begin(1)
}

const (
	attemptsBeyondByte = 260
	failuresOfConsumer = 19
)

// manyFailures lets a message fail so often that hidden limits show:
//   - A store may count attempts in one byte.
//   - A consumer may double its backoff at each failure. If it starts with a second, the backoff is longer than a day
//     after 17 failures.
//
// A consumer gets each redelivery as late as the contract allows. It gets two messages that fail a different number of
// times, because the backoff of one of them may just have ended.
func (b *planBuilder) manyFailures() {
	if b.OneCall == "" {
		b.failBeforeSuccess(attemptsBeyondByte)
		return
	}
	b.useMessages(2)
	for key := range b.p.Keys {
		b.key = key + 1
		for range failuresOfConsumer + key {
			b.begin(1)
			b.interruptDelivery()
			b.moveClock(b.Contract.Redelivery)
		}
		b.begin(1)
	}
}

// workerCrash expects that the message is refused until the lease ends, is then claimed as the second attempt, and is
// never claimed again once it is DONE.
func (b *planBuilder) workerCrash() {
	b.begin(1)
	b.add(plan.Step{Worker: 1, Verb: plan.CrashStep})
	b.moveClock(b.lease() - max(b.Contract.Precision, b.ClockMargin()))
	b.begin(2)
	b.moveClock(max(b.Contract.Precision, 2*b.ClockMargin()))
	b.begin(2)
	b.finish(2)
	for range 3 {
		b.moveClock(b.lease())
		b.begin(3)
	}
}

// serverCrash expects that claims, DONE records and effects are still there after the crash. The first message is only
// claimed before it; its claim lasts until the lease ends.
func (b *planBuilder) serverCrash() {
	b.useMessages(3)
	for key := range b.p.Keys {
		b.key = key + 1
		b.begin(1)
		if key > 0 {
			b.finish(1)
		}
	}
	b.add(plan.Step{Verb: plan.ServerCrashStep})
	for key := range b.p.Keys {
		b.key = key + 1
		b.begin(2)
	}
	if b.OneCall != "" {
		return
	}
	b.key = 1
	b.endLease()
	b.begin(2)
	b.finish(2)
	b.begin(1)
}

// skewedClocks lets workers claim with clocks that are an hour wrong. The server's clock decides, so their leases last as
// long as any other.
func (b *planBuilder) skewedClocks() {
	b.useMessages(2)
	for i, skew := range []time.Duration{time.Hour, -time.Hour} {
		b.key = i + 1
		b.add(plan.Step{Worker: 1, Verb: plan.SkewStep, By: skew})
		b.add(plan.Step{Worker: 2, Verb: plan.SkewStep, By: -skew})
		b.begin(1)
		b.begin(2)
		b.begin(3)
		b.moveClock(b.lease() + 2*b.ClockMargin())
		b.begin(3)
		b.begin(2)
		b.finish(3)
		b.begin(1)
	}
}

// pruneAroundWindow prunes right before and right after the end of the window. The window starts at the completion, so a
// store that counts from the claim forgets the message too early.
func (b *planBuilder) pruneAroundWindow() {
	window := b.Contract.Window
	if b.RealTime { // a plan cannot wait for days, so it prunes as if the window was over
		window = 0
	}
	b.begin(1)
	if b.OneCall == "" && !b.Contract.ClaimIsMark { // otherwise the window has begun
		b.moveClock(b.ShortWhile())
	}
	b.finish(1)
	if b.RealTime { // on a busy machine, the next cut-off can slip past the record
		b.add(plan.Step{Worker: 2, Verb: model.Prune, By: -time.Minute})
		b.begin(2)
	}
	b.moveClock(window + b.ClockMargin())
	b.add(plan.Step{Worker: 2, Verb: model.Prune, By: -window - 2*b.ClockMargin()})
	b.begin(2)
	b.moveClock(max(b.Contract.Precision, b.ClockMargin()))
	b.add(plan.Step{Worker: 2, Verb: model.Prune, By: -window})
	b.begin(2)
}
