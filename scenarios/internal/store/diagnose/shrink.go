// Package diagnose turns a store's failing plan into a small one that shows the cause. It adds to package shrink the passes
// that need a store's history.
package diagnose

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/shrink"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// Played is one run of a plan, with its verdict.
type Played struct {
	Plan      *plan.Plan
	Result    *run.Result
	Judgement stores.Judgement
	// Together are the messages of the plan if it fails only because of the calls for all of them.
	Together []model.Key
	// Blocked says that each answer was right, but the claim of a crashed worker has kept a message from its effect.
	Blocked bool
}

// Passed is false for each other verdict, also for a doubt.
func (p *Played) Passed() bool { return p.Judgement.Verdict == checker.Pass }

// Violated reports whether the plan has a Reason.
func (p *Played) Violated() bool { return p.Judgement.Verdict == checker.Violated }

// CanRepeat reports whether a violation needs neither the luck of a race, nor the timeout of a hung call.
func (p *Played) CanRepeat() bool {
	return p.Violated() && p.Plan.Tier == plan.Stepped && p.Judgement.Reason.Invariant != model.EveryCallReturns
}

// InDoubt returns the same run as inconclusive.
func (p Played) InDoubt(why string) *Played {
	p.Judgement.Verdict = checker.Inconclusive
	p.Judgement.Reason = nil
	p.Judgement.Limit = why
	return &p
}

// Failure is a plan that did not pass.
type Failure = Played

// Shrinker makes failing plans small.
//
// It keeps a smaller plan if that fails for the same reason, or for a wider one with fewer steps: a failure that does
// not need a prune was not caused by the prune.
type Shrinker struct {
	// Play runs and judges a plan. fresh asks for a namespace that no plan has used.
	Play func(ctx context.Context, p *plan.Plan, fresh bool) (*Played, error)
	// PlainRace returns a concurrent plan that has nothing but the commonest race; nil: unused.
	PlainRace func() *plan.Plan
	// NamespacesAreSlow makes the shrinker try a plan in the used namespace first, because most candidates pass.
	NamespacesAreSlow bool
	// ShortWhile is more than zero if a plan has to wait in real time until leases end. A call that comes so much later is
	// certainly late.
	ShortWhile time.Duration
	Until      time.Time

	small    shrink.Shrinker // its plan is that of best
	runs     int
	repeater intime.Repeater
	best     *Failure
	// flaky says that the plan fails by luck, because it needs real concurrency. A candidate has to fail in most runs then.
	flaky       bool
	slow        bool // the failing plan takes seconds, so that there is time for only a few
	reasonFixed bool // one more claim has decided the reason, so that no other one is accepted
}

const (
	replays = 5
	// slowRun is typical of a plan whose handle never recovers.
	slowRun = 4 * time.Second
)

// Shrink returns the smallest plan that it finds.
func (r *Shrinker) Shrink(ctx context.Context, f *Failure) *Failure {
	first := *f
	r.best = &first
	r.small = shrink.Shrinker{Plan: f.Plan, Until: r.Until, FirstFailing: r.firstFailing}
	if f.Plan.Tier == plan.Chaos && !r.tryStepped(ctx) {
		r.dropFaults(ctx)
		return r.best
	}
	if f.Plan.Tier == plan.Concurrent && !r.trySequential(ctx) {
		r.tryPlainRace(ctx)
		if r.flaky = true; r.Fails(ctx, r.best.Plan) == nil {
			r.best.Plan = r.nearbyKeysOnly() // it cannot be repeated, and therefore not be shrunk by trying
			return r.best
		}
	}
	if first.Judgement.Reason.Invariant == model.EveryCallReturns {
		r.small.Try(ctx, r.upToViolation(false)) // every run takes as long as the watchdog waits
		return r.best
	}
	r.waitAsRecorded(ctx)
	if !r.small.Try(ctx, r.violatedKeysUpToViolation()) {
		if !r.small.Try(ctx, r.upToViolation(false)) {
			r.small.Try(ctx, r.upToViolation(true))
		}
		r.small.Try(ctx, r.violatedKeysOnly())
	}
	r.waitLonger(ctx)
	r.small.Try(ctx, plan.WithSimpleKeys(r.best.Plan)) // early, because plans with simple keys can share a namespace
	r.simplify(ctx)
	if r.askHowKeysEnded(ctx) || r.testReportedTimes(ctx) {
		r.simplify(ctx)
	}
	r.waitLonger(ctx) // once more, because a wait may have been dropped
	r.showConsequence(ctx)
	r.askAfterIdlePrune(ctx)
	return r.WithOtherMessages(ctx, r.best)
}

func (r *Shrinker) simplify(ctx context.Context) {
	r.small.Shrink(ctx, shrink.SimplifySteps(simplerSteps()...), shrink.JoinClockSteps, r.simplifyDurations,
		shrink.Rewrite(plan.WithoutUnusedKeysAndWorkers), shrink.Rewrite(plan.WithoutZones), simplifyKeys)
}

// keep makes a failure the best one.
func (r *Shrinker) keep(f *Failure) {
	r.best, r.small.Plan = f, f.Plan
}

func (r *Shrinker) firstFailing(ctx context.Context, candidates []*plan.Plan) int {
	return slices.IndexFunc(candidates, func(p *plan.Plan) bool { return r.keepIfAsGood(ctx, p) })
}

// keepIfAsGood keeps a candidate that fails for the same reason, or for a wider one.
func (r *Shrinker) keepIfAsGood(ctx context.Context, p *plan.Plan) bool {
	r.runs++
	if !r.mayFail(ctx, p) {
		return false
	}
	fails := r.Fails
	if waits(p) < waits(r.best.Plan) {
		fails = r.failsInTime
	}
	f := fails(ctx, p)
	if f == nil || !r.asGood(f) {
		return false
	}
	r.keep(f)
	return true
}

// mayFail runs a candidate in the namespace that is open, with message ids of its own. Only if it fails there is a fresh
// namespace worth its time.
func (r *Shrinker) mayFail(ctx context.Context, p *plan.Plan) bool {
	if !r.NamespacesAreSlow || !plan.HasSimpleKeys(p) || r.flaky {
		return true
	}
	q := plan.With(p, p.Steps)
	q.Keys = slices.Clone(p.Keys)
	for k := range q.Keys {
		q.Keys[k].ID = fmt.Sprintf("%s-%d", q.Keys[k].ID, r.runs)
	}
	return r.failsOnce(ctx, q, false) != nil
}

func (r *Shrinker) asGood(f *Failure) bool {
	is, was := f.Judgement.Reason.Invariant, r.best.Judgement.Reason.Invariant
	if is == was || r.reasonFixed {
		return is == was
	}
	if is == model.TypedAnswers { // a smaller plan is no gain if it hides what the wrong answer leads to
		return len(f.Plan.Steps) < len(r.best.Plan.Steps) && clearsRefusedCall(f, r.best)
	}
	// TypedAnswers is the reason if there is no better one. And an effect that seemed lost was confused with another
	// message's effect if two keys are enough to show that.
	saysMore := was == model.TypedAnswers || was == model.NoLostEffect && is == model.KeysIndependent
	return len(f.Plan.Steps) < len(r.best.Plan.Steps) && (stores.IsWider(is, was) || saysMore)
}

// clearsRefusedCall reports whether a plan shows that a call was blamed wrongly. That call has returned an error, and seemed to have
// changed the record all the same. But the smaller plan gets the answer that showed this without any such call.
func clearsRefusedCall(smaller, known *Failure) bool {
	reason, calls := known.Judgement.Reason, known.Result.History.Operations
	if reason.ShownBy == 0 || calls[reason.WrongOperation-1].Answer.Outcome == model.OK {
		return false
	}
	left := smaller.Result.History.Operations
	hasError := slices.ContainsFunc(left, func(o history.Operation) bool { return o.Answer.Outcome != model.OK })
	return !hasError && left[smaller.Judgement.Reason.WrongOperation-1].Answer == calls[reason.ShownBy-1].Answer
}

// Fails runs a plan in a fresh namespace. It returns nil if nothing is violated. A flaky plan has to fail in two of three
// runs.
func (r *Shrinker) Fails(ctx context.Context, p *plan.Plan) *Failure {
	first := r.failsOnce(ctx, p, true)
	if !r.flaky {
		return first
	}
	second := r.failsOnce(ctx, p, true)
	switch {
	case first != nil && second != nil:
		return first
	case first == nil && second == nil:
		return nil
	}
	return r.failsOnce(ctx, p, true)
}

func (r *Shrinker) failsOnce(ctx context.Context, p *plan.Plan, fresh bool) *Failure {
	started := time.Now()
	played, err := r.Play(ctx, p, fresh)
	if err != nil || !played.Violated() {
		return nil
	}
	r.slow = time.Since(started) > slowRun // a long plan on a busy machine says nothing about the short one after it
	return played
}

// Replays counts the further runs of a plan.
type Replays struct{ Failed, Runs int }

// AllFailed says that one pass of a changed plan would mean something.
func (r Replays) AllFailed() bool { return r.Failed == r.Runs }

// Plus returns the sum.
func (r Replays) Plus(more Replays) Replays {
	return Replays{r.Failed + more.Failed, r.Runs + more.Runs}
}

func (r Replays) String() string { return fmt.Sprintf("%d of %d", r.Failed, r.Runs) }

// Replay says how often the plan fails for its reason when it runs again.
func (r *Shrinker) Replay(ctx context.Context, f *Failure) Replays {
	if f.Judgement.Reason.Invariant == model.EveryCallReturns || r.slow {
		return r.ReplayTimes(ctx, f, 1)
	}
	return r.ReplayTimes(ctx, f, replays)
}

// ReplayTimes is Replay with a given number of runs.
func (r *Shrinker) ReplayTimes(ctx context.Context, f *Failure, runs int) Replays {
	failed := 0
	for range runs {
		again := r.failsOnce(ctx, f.Plan, true)
		if again != nil && again.Judgement.Reason.Invariant == f.Judgement.Reason.Invariant {
			failed++
		}
	}
	return Replays{failed, runs}
}
