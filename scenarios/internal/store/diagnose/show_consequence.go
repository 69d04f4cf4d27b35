package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// showConsequence adds the completions that are missing in a small plan if they show what the violation leads to: a
// second effect, or a second worker that is told that it has completed the message.
func (r *Shrinker) showConsequence(ctx context.Context) {
	key := r.violatedKey()
	if key == 0 || r.flaky || r.slow || r.small.Spent(ctx) || len(r.best.Judgement.Reason.Effects) > 1 || !checker.LeadsToTwoOwners(r.best.Judgement.Reason.Invariant) {
		return
	}
	can := func(k model.Kind) bool { return slices.Contains(r.best.Result.History.Capabilities, k) }
	if can(model.CommitEffect) && r.tryCompletions(ctx, key, model.CommitEffect, func(f *Failure) bool { return len(f.Judgement.Reason.Effects) > 1 }) {
		return
	}
	if can(model.CompleteClaim) {
		r.tryCompletions(ctx, key, model.CompleteClaim, func(f *Failure) bool { return len(completedBy(f, key)) > 1 })
	}
}

// tryCompletions has each claim of the key complete the message, with the given kind of call.
func (r *Shrinker) tryCompletions(ctx context.Context, key int, kind model.Kind, shows func(*Failure) bool) bool {
	steps := slices.Clone(r.best.Plan.Steps)
	completed := map[int]bool{} // by the operation that granted the claim
	for i, at := range r.best.Result.Steps {
		if o := &r.best.Result.History.Operations[i]; at >= 0 && steps[at].Key == key && completes(o.Kind) {
			completed[o.Claim] = true
			if o.Claim > 0 {
				steps[at].Verb, steps[at].Effect, steps[at].Result = kind, 0, ""
			}
		}
	}
	for _, s := range r.claims(key) {
		if !completed[s.operation] {
			steps = append(steps, plan.Step{Worker: s.worker, Verb: kind, Key: key, Claim: s.choice})
		}
	}
	amount := int64(0)
	for i := range steps {
		if steps[i].Verb == model.CommitEffect {
			amount++
			steps[i].Effect = amount
		}
	}
	f := r.Fails(ctx, plan.With(r.best.Plan, steps))
	if f == nil || f.Judgement.Reason.Invariant != r.best.Judgement.Reason.Invariant || !shows(f) {
		return false
	}
	r.keep(f)
	return true
}

func completes(k model.Kind) bool {
	return k == model.CompleteClaim || k == model.CommitEffect || k == model.CompleteResult
}

// claimOf is a claim of a plan, and how a step names it.
type claimOf struct {
	operation, worker int
	choice            plan.ClaimChoice
}

// claims lists the claims that workers received for a key, at most the first and the last two of each worker.
func (r *Shrinker) claims(key int) []claimOf {
	var all []claimOf
	for i := range r.best.Result.History.Operations {
		if o := &r.best.Result.History.Operations[i]; o.Key == r.best.Plan.Keys[key-1] && o.Granted() && !o.Unseen {
			all = append(all, claimOf{operation: o.ID, worker: o.Worker})
		}
	}
	var named []claimOf
	for i, c := range all {
		later := 0
		for _, d := range all[i+1:] {
			if d.worker == c.worker {
				later++
			}
		}
		first := !slices.ContainsFunc(all[:i], func(d claimOf) bool { return d.worker == c.worker })
		switch {
		case later == 0:
		case first:
			c.choice = plan.First
		case later == 1:
			c.choice = plan.Previous
		default:
			continue
		}
		named = append(named, c)
	}
	return named
}

// completedBy returns the claims that completed the message according to the store.
func completedBy(f *Failure, key int) map[int]bool {
	claims := map[int]bool{}
	for i := range f.Result.History.Operations {
		if o := &f.Result.History.Operations[i]; o.Key == f.Plan.Keys[key-1] && completes(o.Kind) && o.Answer.Outcome == model.OK {
			claims[o.Claim] = true
		}
	}
	return claims
}

// maxInstants limits how many instants testReportedTimes tries.
const maxInstants = 6

// testReportedTimes finds out whether a wrong instant is wrong in one answer only, or in the record. It claims the
// message, or prunes it, at the instants at which the two differ.
func (r *Shrinker) testReportedTimes(ctx context.Context) bool {
	key, wrong := r.violatedKey(), r.violatedOperation()
	if key == 0 || r.flaky || r.slow || r.ShortWhile > 0 || r.best.Judgement.Reason.Invariant != model.TypedAnswers || wrong.Answer.Outcome != model.OK {
		return false
	}
	steps := slices.Clone(r.best.Plan.Steps)
	if at := r.best.Result.Steps[wrong.ID-1]; at >= 0 && !wrong.Granted() {
		steps = slices.Delete(steps, at, at+1) // it would stay the first violation, and the next claim does not need it
	}
	for _, at := range r.instants(wrong) {
		steps := slices.Clone(steps)
		now := r.timeAtEnd(wrong.Worker)
		if wrong.Answer.State == model.Done {
			steps = append(steps, plan.Step{Worker: wrong.Worker, Verb: model.Prune, By: at - now})
		} else if at > now {
			steps = append(steps, plan.Step{Verb: plan.ClockStep, By: at - now})
		}
		steps = append(steps, plan.Step{Worker: wrong.Worker, Verb: model.Begin, Key: key, Lease: time.Hour})
		if f := r.Fails(ctx, plan.With(r.best.Plan, steps)); f != nil && isAboutTime(f.Judgement.Reason.Invariant) {
			r.keep(f)
			r.reasonFixed = true
			return true
		}
	}
	return false
}

func isAboutTime(id model.InvariantID) bool {
	switch id {
	case model.NoEarlySteal, model.TakeoverAfterExpiry, model.RememberedInWindow, model.ForgottenAfterWindow, model.PruneOnlyOldDone:
		return true
	}
	return false
}

// instants lists the instants at which a wrong answer and the record may differ, as offsets from the epoch.
func (r *Shrinker) instants(wrong *history.Operation) []time.Duration {
	h := r.best.Result.History
	unit := h.Contract.WithDefaults().Precision
	told := wrong.Answer.LeaseUntil
	if wrong.Answer.State == model.Done {
		told = wrong.Answer.UpdatedAt
	}
	var all []time.Duration
	if told != model.NoInstant {
		all = append(all, h.Offset(told), h.Offset(told)-unit, h.Offset(told)+unit)
	}
	for i := range h.Operations {
		if o := &h.Operations[i]; o.Key == wrong.Key && o.Lease > 0 && o.Now != model.NoInstant {
			all = append(all, h.Offset(o.Now)+o.Lease)
		}
	}
	all = slices.DeleteFunc(all, func(d time.Duration) bool { return d.Abs() > plan.FarFuture }) // a plan cannot go there
	return all[:min(len(all), maxInstants)]
}

// timeAtEnd is what a worker's clock shows after the last step.
func (r *Shrinker) timeAtEnd(worker int) time.Duration {
	now, skew := time.Duration(0), time.Duration(0)
	for _, s := range r.best.Plan.Steps {
		switch {
		case s.Verb == plan.ClockStep:
			now += s.By
		case s.Verb == plan.SkewStep && s.Worker == worker:
			skew = s.By
		}
	}
	return now + skew
}

// WithOtherMessages lists the calls for other messages in the failure if the plan passes without them. A store may keep
// several messages under one lock, or forget one for another. A race that passes proves nothing, so it stays as it is.
func (r *Shrinker) WithOtherMessages(ctx context.Context, f *Failure) *Failure {
	r.best = f
	key := r.violatedKey()
	alone := slices.DeleteFunc(slices.Clone(f.Plan.Steps), func(s plan.Step) bool { return s.Key != 0 && s.Key != key })
	if key == 0 || len(alone) == len(f.Plan.Steps) || f.Plan.Tier != plan.Stepped || f.Judgement.Reason.Invariant == model.KeysIndependent ||
		r.Fails(ctx, plan.With(f.Plan, alone)) != nil {
		return f
	}
	// In real time the other messages may only have passed the time.
	if r.canWaitAsRecorded() && r.Fails(ctx, r.withAmpleWaits(func(s plan.Step) bool { return s.Key == 0 || s.Key == key })) != nil {
		return f
	}
	if !r.Replay(ctx, f).AllFailed() {
		return f // the plan without the others may have passed by chance
	}
	with, seen := *f, map[model.Key]bool{}
	for i := range f.Result.History.Operations {
		if o := &f.Result.History.Operations[i]; o.Kind.Keyed() && !seen[o.Key] {
			seen[o.Key], with.Together = true, append(with.Together, o.Key)
		}
	}
	with.Judgement = f.Result.Judge(&stores.Judge{Together: with.Together})
	return &with
}
