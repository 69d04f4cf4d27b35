package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// shrinker makes failing plans of this campaign small, in the given sandbox.
func (g *Campaign) shrinker(b *sandbox.Sandbox) *diagnose.Shrinker {
	s := &diagnose.Shrinker{
		Run: func(ctx context.Context, p *plan.Plan, fresh bool) (*run.Result, error) {
			if fresh {
				b.Discard()
			}
			return RunPlan(ctx, b, p)
		},
		PlainRace:         func() *plan.Plan { return handwritten.TwoClaimsAtOnce(g.Planner.Profile) },
		NamespacesAreSlow: g.Target.Upstream != "",
		Until:             time.Now().Add(shrinkBudgets * g.Config.Budget),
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
	before := b.Passed()
	b.Discard()
	if f.Judgement.Verdict != checker.Violated || f.Judgement.Reason.Invariant == model.EveryCallReturns || f.Plan.Tier != plan.Stepped {
		return f, true // a concurrent plan may pass the next time, and is true all the same
	}
	s := g.shrinker(b)
	if s.Fails(ctx, f.Plan) != nil {
		return f, true
	}
	if len(before) > 0 && g.Target.Contract.Clock == model.CallerClock {
		for n := 1; ; n *= 4 {
			n = min(n, len(before))
			joined := plan.Join(append(slices.Clone(before[len(before)-n:]), f.Plan))
			if again := s.Fails(ctx, joined); again != nil {
				again.Number = f.Number
				return again, true
			}
			if n == len(before) {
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
	b, f := g.newSandbox(), t.failure
	defer func() { err = errors.Join(err, b.Close(context.WithoutCancel(ctx))) }()
	switch {
	case f != nil:
		err = g.lookOutside(ctx, b, f)
	case t.tally.Counts.Unknown > 0 && t.tally.Counts.Claims+t.tally.Effects.Once == 0: // a timeout is no violation
		err = g.checkSetUp(ctx, b)
	}
	switch {
	case err != nil:
		return finding{}, err
	case f == nil:
		return finding{report: g.report(t)}, nil
	case f.Judgement.Verdict != checker.Violated && f.Result.Ageing.Err != nil:
		return g.inDoubt(t, *f, f.Judgement.Limit), nil
	case f.Judgement.Verdict != checker.Violated:
		found = g.classify(f)
		found.report = g.reportFailure(t, f)
		return found, nil
	}
	if g.Found != nil && !followsAgeing(f) {
		g.Found(g.reportFailure(t, f))
	}
	s := g.shrinker(b)
	if f.Result.Flood.IsWrong { // its plan is one step
		found = g.classify(f)
		found.report = g.reportFailure(t, f)
		found.report.Replay = timesFailed(s.Replay(ctx, f))
		return found, nil
	}
	if t.kept.IsSmall() {
		f = s.WithOtherMessages(ctx, f)
	} else if f = g.orInLockstep(ctx, f); !f.Plan.HasLockstep() { // such a plan is one pair of calls already
		f = s.Shrink(ctx, g.orWarmUpPrune(ctx, s, f))
	}
	if doubt := g.doubtAboutAgeing(ctx, f); doubt != "" {
		return g.inDoubt(t, *f, doubt), nil
	}
	found = g.classify(f)
	if found.beyond == nil && !t.kept.IsSmall() {
		f = g.withFurtherCauses(ctx, f)
	}
	if ctx.Err() != nil {
		found.report = g.reportFailure(t, f)
		return found, nil
	}
	failed, runs := g.timesFailing(ctx, b, s, f)
	// A long plan that fails is worth more than a short one that confirms any fix.
	if failed == 0 && f.Plan != t.failure.Plan && f.Judgement.Reason.Invariant == t.failure.Judgement.Reason.Invariant {
		if again, of := g.timesFailing(ctx, b, s, t.failure); again > 0 {
			f, failed, runs = t.failure, again, of
			found = g.classify(f)
		}
	}
	f = g.traced(ctx, b, f)
	found.report = g.reportFailure(t, f)
	addStatements(f, &found.report)
	found.report.Replay = timesFailed(failed, runs)
	return found, nil
}

// timesFailing runs a failed plan again. If a few runs of a race pass, it goes on for as long as the printed command would.
func (g *Campaign) timesFailing(ctx context.Context, b *sandbox.Sandbox, s *diagnose.Shrinker, f *diagnose.Failure) (failed, runs int) {
	if failed, runs = s.Replay(ctx, f); failed > 0 || f.Plan.Tier == plan.Stepped {
		return failed, runs
	}
	b.Discard()
	last, more, err := g.repeat(ctx, b, f.Plan)
	if err == nil && last.Judgement.Verdict == checker.Violated {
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

// repeat runs a plan until it fails, or so often that a pass means something, or until the budget is over.
func (g *Campaign) repeat(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (last *diagnose.Failure, runs int, err error) {
	times, until := replaysConcurrent, time.Now().Add(g.Config.Budget)
	if g.Config.Plans > 0 {
		times = g.Config.Plans
	} else if p.Tier == plan.Stepped {
		times = replaysStepped
	}
	for runs < times && (runs == 0 || time.Now().Before(until) && ctx.Err() == nil) {
		if runs > 0 {
			b.Discard()
		}
		r, err := RunPlan(ctx, b, p)
		if err != nil {
			return nil, runs, err
		}
		runs++
		last = &diagnose.Failure{Plan: p, Result: r, Judgement: r.Judge(&checker.Judge{CheckTwice: runs == 1, ByKey: p.Tier == plan.Chaos})}
		if last.Judgement.Verdict != checker.Pass {
			break
		}
	}
	return last, runs, nil
}

// planNamed is the plan of a text: the plan itself, or how it is drawn.
func (g *Campaign) planNamed(text string) (*plan.Plan, error) {
	if d, err := plan.ParseDrawn(text); err == nil {
		return g.Planner.DrawAgain(d)
	}
	return plan.Parse(text)
}

// Replay runs the one plan that the settings name, and says how often it fails.
func (g *Campaign) Replay(ctx context.Context) (checker.Report, error) {
	text, err := g.Config.PlanText()
	if err != nil {
		return checker.Report{}, err
	}
	p, err := g.planNamed(text)
	if err != nil {
		return checker.Report{}, err
	}
	if err := g.observeRiskyCalls(ctx); err != nil {
		return checker.Report{}, err
	}
	b := g.newSandbox()
	f, runs, err := g.repeat(ctx, b, p)
	if err == nil {
		err = g.lookOutside(ctx, b, f)
	}
	if err != nil {
		return checker.Report{}, errors.Join(err, b.Close(context.WithoutCancel(ctx)))
	}
	if f.Judgement.Verdict == checker.Violated {
		f = g.traced(ctx, b, g.shrinker(b).WithOtherMessages(ctx, f))
		if doubt := g.doubtAboutAgeing(ctx, f); doubt != "" {
			f.Judgement.Verdict, f.Judgement.Reason, f.Judgement.Limit = checker.Inconclusive, nil, doubt
		}
	}
	t := newTotals()
	t.tally.AddRandom(p, f.Result.History, &f.Judgement)
	if p.Tier == plan.Chaos {
		t.tally.AddToMatrix(p, f.Result, &f.Judgement)
	}
	report := g.reportFailure(t, f)
	report.MissedSituations, report.Bounds, report.Coverage = nil, nil, nil // one plan does not have to reach everything
	report.Matrix = slices.DeleteFunc(report.Matrix, func(c checker.MatrixCell) bool { return c.Plans == 0 })
	if report.Completeness != "" {
		report.Scope, report.Shortfalls = nil, []checker.Shortfall{{What: "only the plan of EFFECTONCE_PLAN ran"}}
	}
	failed := 0
	if f.Judgement.Verdict == checker.Violated {
		again, of := g.shrinker(b).Replay(ctx, f)
		failed, runs = 1+again, runs+of
		addStatements(f, &report)
	}
	report.Replay = timesFailed(failed, runs)
	return report, b.Close(context.WithoutCancel(ctx))
}
