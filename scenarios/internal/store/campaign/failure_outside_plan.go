package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// This file looks for causes that the history of a failing plan cannot show: the set-up, the harness, the warm-up. Each
// of them is tested by a plan of its own before it is named.

// outside is what these plans showed.
type outside struct {
	separate  bool // see [probe.WorkersAreSeparate]
	noEffects bool // undisturbed first deliveries leave no effect either
}

// checkSetUp handles new messages without any fault. If one kind of call fails for all of them, the store cannot work here,
// and its error says more than an invariant.
func (g *Campaign) checkSetUp(ctx context.Context, b *sandbox.Sandbox) error {
	played, err := g.play(ctx, b, handwritten.FirstDeliveries(g.Planner.Profile), playOptions{fresh: true})
	if err != nil {
		return nil // the result of the run stands
	}
	h := played.Result.History
	calls := h.Operations
	g.outside.noEffects = h.LedgerRead > 0 && len(h.Effects) == 0
	for _, first := range calls {
		sameKindWorks := func(o history.Operation) bool { return o.Kind == first.Kind && !hasFailed(o) }
		if !slices.ContainsFunc(calls, sameKindWorks) {
			return fmt.Errorf("scenarios: %s: set-up: %s fails for every new message, without any fault: %s",
				g.Target.Name, first.Kind, first.Answer.Error)
		}
	}
	return nil
}

// hasFailed reports whether a call returned an error that says nothing about the record.
func hasFailed(o history.Operation) bool {
	return o.Answer.Refusal == history.Failed || o.Answer.Refusal == history.TimedOut || o.Answer.Refusal == history.Refused
}

// lookOutside prepares harnessHint. It returns an error if the failure comes from the set-up.
func (g *Campaign) lookOutside(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure) error {
	if !f.Violated() || f.Judgement.Reason.Invariant == model.EveryCallReturns {
		return nil
	}
	if err := g.refuseRenewingClaim(ctx); err != nil {
		return err
	}
	g.outside.separate = probe.WorkersAreSeparate(ctx, b)
	if f.Judgement.Reason.Invariant == model.NoLostEffect || slices.ContainsFunc(f.Result.History.Operations, hasFailed) {
		return g.checkSetUp(ctx, b)
	}
	return nil
}

// orWarmUpPrune replaces f if the store gets the Prune of a warm-up wrong. No history has the calls of a warm-up, so the checker
// would blame a later call. The returned failure comes from a plan that makes the same Prune, and that passes without it.
func (g *Campaign) orWarmUpPrune(ctx context.Context, s *diagnose.Shrinker, f *diagnose.Failure) *diagnose.Failure {
	if p := g.Planner.Profile; !p.HasServer || !p.Prunes || f.Judgement.Reason.Invariant == model.EveryCallReturns {
		return f
	}
	withPrune := handwritten.PruneOfWarmUp(g.Planner.Profile)
	otherSteps := slices.DeleteFunc(slices.Clone(withPrune.Steps), func(s plan.Step) bool { return s.Verb == model.Prune })
	pruned := s.Fails(ctx, withPrune)
	if pruned == nil || s.Fails(ctx, plan.With(withPrune, otherSteps)) != nil {
		return f
	}
	return pruned
}

// harnessHint names a mistake of the harness that would give the same history. It is empty if there is none.
func (g *Campaign) harnessHint(result *run.Result, r *checker.Reason) string {
	h := result.History
	shown := shownOperations(h, r)
	switch {
	case g.outside.separate && slices.ContainsFunc(shown, func(o history.Operation) bool { return o.Handle != shown[0].Handle }):
		return "Two workers do not see each other's records. If this is so only in the test, let Open return one store for each Env.Namespace, as scenarios.Shared does."
	case g.hasNoClaim(shown) && !diagnose.WroteClaim(result):
		return "The store has no claim that keeps a second worker away, so each duplicate that comes during the work has its effect, too."
	case g.found.NeedsClaim && r.Invariant == model.SurvivesRestart:
		return "An UNLOGGED table or a commit without a flush does that. If you accept it, set Contract.LosesOnCrash."
	case g.found.NeedsClaim && r.Invariant == model.NoEarlySteal && follows(model.Extend, shown, r):
		return "That lease is what Extend has promised: it must return an error if it has not prolonged the claim."
	case g.found.NeedsClaim && r.Invariant == model.ForgottenAfterWindow && g.found.Observed.JobKeepsRecords:
		return "Before the plans, the kit ran Prune on such a record, and that did not end it either."
	case g.outside.noEffects && r.Invariant == model.NoLostEffect:
		return "Harness.Effects found no effect at all, even for new messages without a fault: either none is written, or it reads another place."
	case g.ignoresClock() && needsClock(r.Invariant, shown):
		return "The consumer never read Env.Now, so the plan's time did not pass for it."
	case g.found.NeedsClaim && r.Invariant == model.TakeoverAfterExpiry && g.mayHaveReaper(h, shown):
		return "If a reaper frees expired claims, set Contract.ClockError above its interval."
	case (r.Invariant == model.RememberedInWindow || r.Invariant == model.DoneStaysDone) && follows(model.Release, shown, r):
		return "Release must leave a DONE record alone: workers also release in a defer, and after a completion that returned an error but took effect."
	}
	return stores.ContractHint(h, time.Now())
}

func shownOperations(h *history.History, r *checker.Reason) (shown []history.Operation) {
	for _, id := range r.Operations {
		shown = append(shown, h.Operations[id-1])
	}
	return shown
}

// hasNoClaim reports whether a failure shows a store that asks, works, and then marks.
func (g *Campaign) hasNoClaim(shown []history.Operation) bool {
	shouldClaim := g.found.NeedsClaim && !g.Target.Contract.ClaimIsMark
	mayBeReentrant := g.Planner.Profile.BindsClaims // the probe has seen its claim
	if mayBeReentrant || g.outside.separate {
		return false
	}
	return shouldClaim && grantsTwiceInARow(shown)
}

// grantsTwiceInARow reports whether a new message was granted to two calls that neither raced nor waited.
func grantsTwiceInARow(shown []history.Operation) bool {
	if len(shown) < 2 {
		return false
	}
	first, second := &shown[0], &shown[1]
	if len(shown) > 2 && shown[2].Call < second.Return {
		return false // the second call has raced with a later one
	}
	if first.Key != second.Key || first.Payload != second.Payload {
		return false
	}
	if first.Fault != 0 || second.Fault != 0 {
		return false
	}
	inARow := second.ID == 2 && first.Return < second.Call
	bothGranted := first.Granted() && second.Granted()
	withoutWait := second.Now.Sub(first.Now) < min(first.Lease/4, model.DefaultClockError)
	return inARow && bothGranted && withoutWait
}

// mayHaveReaper reports whether a history in real time passes if leases may end a little later, as they do if a reaper frees them.
func (g *Campaign) mayHaveReaper(h *history.History, shown []history.Operation) bool {
	if !g.Target.RealTime() || h.Contract.ClockError != 0 {
		return false
	}
	refusals := slices.DeleteFunc(slices.Clone(shown), func(o history.Operation) bool { return !o.Kind.Claims() || o.Granted() })
	if len(refusals) > 1 {
		return false // the earlier refusal may have prolonged the lease
	}
	late := *h
	late.Contract.ClockError = 4 * model.DefaultClockError
	return stores.Check(&late).Verdict == checker.Pass
}

// follows reports whether the wrong answer is a grant that comes right after a call of this kind for the same message.
func follows(kind model.Kind, shown []history.Operation, r *checker.Reason) bool {
	at := slices.IndexFunc(shown, func(o history.Operation) bool { return o.ID == max(r.WrongOperation, r.ShownBy) })
	if at <= 0 || !shown[at].Granted() {
		return false
	}
	return shown[at-1].Kind == kind && shown[at-1].Key == shown[at].Key
}

// ignoresClock reports whether a consumer should take its time from Env.Now, and has never read it.
func (g *Campaign) ignoresClock() bool {
	isInProcessConsumer := g.Target.OpenConsumer != nil && g.program == nil
	return isInProcessConsumer && g.Target.Contract.Clock == model.CallerClock && !g.Server.Asked.Now.Load()
}

// needsClock reports whether another clock can explain a violation: a lease or window does not end, or a Prune takes a
// young record for an old one.
func needsClock(id model.InvariantID, shown []history.Operation) bool {
	return id == model.TakeoverAfterExpiry || id == model.ForgottenAfterWindow ||
		slices.ContainsFunc(shown, func(o history.Operation) bool { return o.Kind == model.Prune && o.Answer.Count > 0 })
}
