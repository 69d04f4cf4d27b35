package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/shrink"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// trySequential tries the calls of a concurrent plan one at a time, in the order in which they were made. If that fails,
// the plan needs no luck any more.
func (r *Shrinker) trySequential(ctx context.Context) bool {
	p := *r.best.Plan
	p.Tier, p.Steps = plan.Stepped, nil
	next := 0
	for _, at := range r.best.Result.Steps {
		for ; next < len(r.best.Plan.Steps) && next <= at; next++ {
			if s := r.best.Plan.Steps[next]; !s.IsCall() {
				p.Steps = append(p.Steps, s)
			}
		}
		p.Steps = append(p.Steps, r.best.Plan.Steps[at])
	}
	return r.tryOther(ctx, &p)
}

// plainRaceShare is the fraction of the shrinker's time that tryPlainRace may take.
const plainRaceShare = 4

// tryPlainRace replaces a race among random calls by one between two claims. A claim that overwrites a record can violate
// any invariant, depending on what the other worker happened to do.
func (r *Shrinker) tryPlainRace(ctx context.Context) {
	if r.PlainRace == nil || slices.Contains([]model.InvariantID{model.ExclusiveClaim, model.EveryCallReturns}, r.best.Judgement.Reason.Invariant) {
		return
	}
	p, until := r.PlainRace(), time.Now().Add(time.Until(r.Until)/plainRaceShare)
	for ctx.Err() == nil && time.Now().Before(until) && !r.tryOther(ctx, p) {
		continue
	}
}

// tryStepped tries what the violated message met in the chaos tier as a stepped plan: first alone, then with the others.
func (r *Shrinker) tryStepped(ctx context.Context) bool {
	p, key := r.best.Plan, r.violatedKey()
	for _, alone := range []bool{true, false} {
		steps := slices.DeleteFunc(slices.Clone(r.best.Result.Chaos.Trace), func(s plan.Step) bool {
			return alone && key > 0 && s.Key != 0 && s.Key != key
		})
		if r.tryOther(ctx, &plan.Plan{Tier: plan.Stepped, Zones: p.Zones, Keys: p.Keys, Steps: plan.JoinClockSteps(steps)}) {
			return true
		}
	}
	return false
}

// tryOther keeps a plan of another tier if it fails, whatever the reason.
func (r *Shrinker) tryOther(ctx context.Context, p *plan.Plan) bool {
	f := r.Fails(ctx, p)
	if f != nil {
		r.keep(f)
	}
	return f != nil
}

// dropFaults leaves out messages, faults and workers of a chaos plan while it still fails in most runs.
func (r *Shrinker) dropFaults(ctx context.Context) {
	if r.flaky = true; r.Fails(ctx, r.best.Plan) == nil || r.slow {
		return
	}
	for _, pass := range []shrink.Pass{shrink.DropMessages, shrink.DropSteps, shrink.Rewrite(plan.WithoutLastWorker)} {
		pass(ctx, &r.small)
	}
}

// violatedOperation is the operation whose answer shows the violation.
func (r *Shrinker) violatedOperation() *history.Operation {
	return &r.best.Result.History.Operations[r.shownBy()-1]
}

func (r *Shrinker) shownBy() int {
	return max(r.best.Judgement.Reason.WrongOperation, r.best.Judgement.Reason.ShownBy)
}

// violatedKey is the number of its message in the plan; 0: it has none.
func (r *Shrinker) violatedKey() int {
	if at := r.best.Result.Steps[r.shownBy()-1]; at >= 0 { // in a shared namespace, the history has other ids than the plan
		return r.best.Plan.Steps[at].Key
	}
	return slices.Index(r.best.Plan.Keys, r.violatedOperation().Key) + 1
}

// violatedKeysUpToViolation is usually all that matters. It is tried first, because a whole plan may take seconds where
// real time has to pass.
func (r *Shrinker) violatedKeysUpToViolation() *plan.Plan {
	return plan.With(r.best.Plan, plan.JoinClockSteps(r.ofViolatedKeys(r.upToViolation(false).Steps)))
}

// upToViolation drops the steps after the violation. withEnds keeps the last call of each key, which shows how it ended.
func (r *Shrinker) upToViolation(withEnds bool) *plan.Plan {
	last := r.best.Result.Steps[r.shownBy()-1]
	all := r.best.Plan.Steps
	steps := slices.Clone(all[:last+1])
	if ends := len(all) - len(r.best.Plan.Keys); withEnds && ends > last {
		steps = append(steps, all[ends:]...)
	}
	return plan.With(r.best.Plan, steps)
}

func (r *Shrinker) violatedKeysOnly() *plan.Plan {
	return plan.With(r.best.Plan, r.ofViolatedKeys(r.best.Plan.Steps))
}

// ofViolatedKeys keeps the steps of the messages that the reason names.
func (r *Shrinker) ofViolatedKeys(all []plan.Step) []plan.Step {
	keys := map[model.Key]bool{}
	for _, id := range r.best.Judgement.Reason.Operations {
		keys[r.best.Result.History.Operations[id-1].Key] = true
	}
	var steps []plan.Step
	for _, s := range all {
		if s.Key == 0 || keys[r.best.Plan.Keys[s.Key-1]] {
			steps = append(steps, s)
		}
	}
	return steps
}

// nearbyKeys is how many messages on each side of the violated one remain in a plan that cannot be shrunk by trying.
const nearbyKeys = 10

func (r *Shrinker) nearbyKeysOnly() *plan.Plan {
	p, key := r.best.Plan, r.violatedKey()
	if key == 0 || len(p.Keys) <= 2*nearbyKeys {
		return plan.OnlyKeys(p, func(k int) bool {
			return slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Key == k })
		})
	}
	steps := plan.JoinClockSteps(slices.DeleteFunc(slices.Clone(p.Steps), func(s plan.Step) bool {
		return s.Key != 0 && (s.Key < key-nearbyKeys || s.Key > key+nearbyKeys)
	}))
	near := plan.With(p, steps)
	if smaller := plan.WithoutUnusedKeysAndWorkers(near); smaller != nil {
		near = smaller
	}
	return near
}

// askHowKeysEnded adds a claim of each key at the end. A small plan can leave two invariants open as the reason, for
// example whether a prune removed too little or the record had vanished before; one more claim decides that.
func (r *Shrinker) askHowKeysEnded(ctx context.Context) bool {
	steps := slices.Clone(r.best.Plan.Steps)
	for k := range r.best.Plan.Keys {
		steps = append(steps, plan.Step{Worker: 1, Verb: model.Begin, Key: k + 1, Lease: time.Hour})
	}
	f := r.Fails(ctx, plan.With(r.best.Plan, steps))
	if f == nil || f.Judgement.Reason.Invariant == r.best.Judgement.Reason.Invariant {
		return false
	}
	r.keep(f)
	r.reasonFixed = true
	return true
}

// askAfterIdlePrune adds a claim if the wrong call is a Prune that reports no record. That Prune may only lack a count, and the
// failure would say so. A refused claim shows that the record is still there.
func (r *Shrinker) askAfterIdlePrune(ctx context.Context) {
	reason := r.best.Judgement.Reason
	if reason.Invariant != model.ForgottenAfterWindow || reason.ShownBy != 0 || len(reason.Operations) == 0 {
		return
	}
	wrong := &r.best.Result.History.Operations[reason.WrongOperation-1]
	if wrong.Kind != model.Prune || wrong.Answer.Count > 0 {
		return
	}
	at := r.best.Result.Steps[reason.Operations[0]-1] // a Prune names no message, but the first shown call does
	if at < 0 || r.best.Plan.Steps[at].Key == 0 {
		return
	}
	claim := plan.Step{Worker: 1, Verb: model.Begin, Key: r.best.Plan.Steps[at].Key, Lease: time.Hour}
	f := r.Fails(ctx, plan.With(r.best.Plan, append(slices.Clone(r.best.Plan.Steps), claim)))
	if f != nil && f.Judgement.Reason.Invariant == reason.Invariant {
		r.keep(f)
	}
}
