package campaign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// shrinker makes failing plans of this campaign small, in the given sandbox.
func (g *Campaign) shrinker(b *sandbox.Sandbox) *diagnose.Shrinker {
	s := &diagnose.Shrinker{
		Play: func(ctx context.Context, p *plan.Plan, fresh bool) (*diagnose.Played, error) {
			return g.play(ctx, b, p, playOptions{fresh: fresh})
		},
		PlainRace:         func() *plan.Plan { return handwritten.TwoClaimsAtOnce(g.Planner.Profile) },
		NamespacesAreSlow: g.Target.Upstream != "",
		Until:             time.Now().Add(cmp.Or(g.Config.ShrinkLimit, shrinkBudgets*g.Config.Budget)),
	}
	if g.Target.RealTime() {
		s.ShortWhile = g.Planner.Profile.ShortWhile()
	}
	return s
}

// metPause reports whether the machine has held up a call of a violation, for long enough to end a real lease. No step can
// repeat that, so the plan would not shrink.
func (g *Campaign) metPause(f *diagnose.Failure) bool {
	if !g.Target.RealTime() || g.spoiled || f.Plan.Tier != plan.Stepped {
		return false
	}
	return f.HasCallSlowerThan(g.Planner.Profile.ShortWhile() + 2*g.callTime)
}

// reproduce runs a failed stepped plan again in a fresh namespace. If it passes there, earlier plans may have left state
// behind, so they are replayed together with it as one plan. It returns false if nothing fails again; the failure then
// counts only if no better one is found.
func (g *Campaign) reproduce(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure) (*diagnose.Failure, bool) {
	earlierPlans := b.Passed()
	b.Discard()
	if !f.Violated() || f.Judgement.Reason.Invariant == model.EveryCallReturns || f.Plan.Tier != plan.Stepped {
		return f, true // a concurrent plan may pass the next time, but its failure still counts
	}
	s := g.shrinker(b)
	if s.Fails(ctx, f.Plan) != nil {
		return f, true
	}
	if len(earlierPlans) > 0 && g.Target.Contract.Clock == model.CallerClock {
		for n := 1; ; n *= 4 {
			n = min(n, len(earlierPlans))
			joined := plan.Join(append(slices.Clone(earlierPlans[len(earlierPlans)-n:]), f.Plan))
			if again := s.Fails(ctx, joined); again != nil {
				return again, true
			}
			if n == len(earlierPlans) {
				break
			}
		}
	}
	b.Discard()
	return f, false
}

// diagnose shrinks a failing plan and reports.
func (g *Campaign) diagnose(ctx context.Context, t *Totals) (found finding, err error) {
	defer g.progress.report(ctx, g.Config, 0)()
	b := g.newSandbox()
	f := t.failure
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	switch {
	case f != nil:
		err = g.lookOutside(ctx, b, f)
	case t.tally.Counts.Unknown > 0 && t.tally.Counts.Claims+t.tally.Effects.Once == 0:
		// A timeout is no violation, so all plans pass even if no call succeeds.
		err = g.checkSetUp(ctx, b)
	}
	switch {
	case err != nil:
		return finding{}, err
	case f == nil:
		return finding{report: g.report(t)}, nil
	case !f.Violated() && f.Result.Ageing.Err != nil:
		return g.inDoubt(t, *f, f.Judgement.Limit), nil
	case !f.Violated():
		found = g.classify(f)
		found.report = g.reportFailure(t, f)
		return found, nil
	}
	return g.diagnoseViolation(ctx, b, t), nil
}

// diagnoseViolation shrinks the plan of t.failure, and measures how often the small plan fails.
func (g *Campaign) diagnoseViolation(ctx context.Context, b *sandbox.Sandbox, t *Totals) (found finding) {
	f := t.failure
	if g.Found != nil && !followsAgeing(f) && doubtAboutError(f) == "" {
		g.Found(g.reportFailure(t, f))
	}
	s := g.shrinker(b)
	if f.Result.Flood.IsWrong { // its plan is one step
		found = g.classify(f)
		found.report = g.reportFailure(t, f)
		found.Fix = fixOfFullStore
		found.report.Replay = timesFailed(s.Replay(ctx, f))
		return found
	}
	if t.kept().IsSmall() {
		f = s.WithOtherMessages(ctx, f)
	} else {
		f = g.orInLockstep(ctx, f)
		if !f.Plan.HasLockstep() { // a plan in lockstep is one pair of calls already
			f = s.Shrink(ctx, g.orWarmUpPrune(ctx, s, f))
		}
	}
	if doubt := g.doubtAboutAgeing(ctx, f); doubt != "" {
		return g.inDoubt(t, *f, doubt)
	}
	found = g.classify(f)
	if found.nextTarget == nil && !t.kept().IsSmall() && !g.Config.FailFast {
		f = g.withFurtherCauses(ctx, t, f)
	}
	if ctx.Err() != nil {
		found.report = g.reportFailure(t, f)
		return found
	}
	failed, runs := g.timesFailing(ctx, b, s, f)
	// A small plan that never fails again would confirm any fix. The original plan is more useful then, if it does fail again.
	if failed == 0 && f.Plan != t.failure.Plan && f.Judgement.Reason.Invariant == t.failure.Judgement.Reason.Invariant {
		originalFailed, originalRuns := g.timesFailing(ctx, b, s, t.failure)
		if originalFailed > 0 {
			f = t.failure
			failed, runs = originalFailed, originalRuns
			found = g.classify(f)
		}
	}
	if doubt := doubtAboutError(f); failed == 0 && doubt != "" {
		return finding{report: g.reportFailure(t, f.InDoubt(doubt))}
	}
	g.advise(ctx, b, f, &found, failed == runs)
	f = g.traced(ctx, b, f)
	found.report = g.reportFailure(t, f)
	g.addStatements(ctx, b, f, &found.report, failed == runs)
	if found.suspect == suspectNoClaim && diagnose.WroteClaim(f.Result) {
		found.Fix = g.fixOfInvariant(f)
	}
	found.report.Replay = timesFailed(failed, runs)
	return found
}

// timesFailing runs a failed plan again. If a few runs of a race pass, it goes on for as long as the printed command would.
func (g *Campaign) timesFailing(ctx context.Context, b *sandbox.Sandbox, s *diagnose.Shrinker, f *diagnose.Failure) (failed, runs int) {
	failed, runs = s.Replay(ctx, f)
	if failed > 0 || f.Plan.Tier == plan.Stepped {
		return failed, runs
	}
	last, more, err := g.repeat(ctx, b, f.Plan, cmp.Or(g.Config.Plans, replaysOf(f.Plan)), g.Config.Budget)
	if err == nil && last.Violated() {
		failed++
	}
	return failed, runs + more
}

func timesFailed(failed, runs int) string { return fmt.Sprintf("%d of %d", failed, runs) }

// How often a plan that passes runs again. Concurrent workers may violate an invariant only now and then.
const (
	replaysStepped    = 5
	replaysConcurrent = 100
)

func replaysOf(p *plan.Plan) int {
	if p.Tier == plan.Stepped {
		return replaysStepped
	}
	return replaysConcurrent
}

// repeat runs a plan so many times, or until it fails, or until the timeout.
func (g *Campaign) repeat(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan, times int, timeout time.Duration) (last *diagnose.Failure, runs int, err error) {
	until := time.Now().Add(timeout)
	for runs < times {
		played, err := g.play(ctx, b, p, playOptions{fresh: true, checkTwice: runs == 0})
		if err != nil && ctx.Err() != nil && last != nil {
			break // the earlier runs count
		}
		if err != nil {
			return nil, runs, err
		}
		runs++
		last = played
		if !last.Passed() || !time.Now().Before(until) {
			break
		}
	}
	return last, runs, nil
}
