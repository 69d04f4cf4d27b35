package campaign

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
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

// confirm returns nil for a pass. A stepped violation ends its phase only if it comes again in a fresh namespace. Otherwise chance or a
// pause of the machine has caused it, and a later plan may force the same bug.
func (g *Campaign) confirm(ctx context.Context, b *sandbox.Sandbox, played *diagnose.Played) error {
	if played.Passed() {
		b.AddPassed(played.Plan)
		return nil
	}
	if !played.CanRepeat() || g.spoiled {
		return failedPlan{played}
	}
	earlierPlans := b.Passed()
	s := g.shrinker(b)
	runs := 1
	if followsAgeing(played) { // the control runs of a lucky failure would blame the ageing
		runs = controlRuns
	}
	if s.ReplayTimes(ctx, played, runs).AllFailed() {
		return failedPlan{played}
	}
	// Earlier plans may have left state behind. To join them, the clock has to go back.
	hadCleanUp := func(p *plan.Plan) bool { return !b.MaySkipCleanUp() || hasPrune(p.Steps) }
	for n := 0; n < len(earlierPlans) && g.Target.Contract.Clock == model.CallerClock; {
		n = min(max(1, 4*n), len(earlierPlans))
		joined := plan.JoinPruningBefore(append(slices.Clone(earlierPlans[len(earlierPlans)-n:]), played.Plan), hadCleanUp)
		if again := s.Fails(ctx, joined); again != nil {
			return failedPlan{again}
		}
	}
	b.Discard()
	return unconfirmed{failedPlan{played}}
}

// diagnose shrinks a failing plan and reports.
func (g *Campaign) diagnose(ctx context.Context, t *Totals) (found finding, err error) {
	defer g.showProgress(ctx, t, 0)()
	b := g.newSandbox()
	f := t.failure
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	switch {
	case f != nil:
		err = g.lookOutside(ctx, b, f)
	case t.soFar.Counts.Unknown > 0 && t.soFar.Counts.Claims+t.soFar.Effects.Once == 0:
		// A timeout is no violation, so all plans pass even if no call succeeds.
		err = g.checkSetUp(ctx, b)
	}
	switch {
	case err != nil:
		return finding{}, err
	case f == nil:
		return finding{report: g.report(t)}, nil
	case !f.Violated() && f.Result.Ageing.Err != nil:
		return finding{report: g.reportFailure(t, f.InDoubt(f.Judgement.Limit)), suspect: suspectAgeing}, nil
	case !f.Violated() || f.Blocked: // only certain plans look for a blocked message, so a smaller one would pass
		found = g.classify(f)
		found.failure, found.report = f, g.reportFailure(t, f)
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
		found.failure, found.report = f, g.reportFailure(t, f)
		found.Fix = fixOfFullStore
		found.replays = s.Replay(ctx, f)
		found.report.Replay = found.replays.String()
		return found
	}
	keepsPlan := t.kept().IsSmall() || g.Config.Plan != ""
	if keepsPlan {
		f = s.WithOtherMessages(ctx, f)
	} else {
		f = g.orInLockstep(ctx, f)
		if !f.Plan.HasLockstep() { // a plan in lockstep is one pair of calls already
			f = s.Shrink(ctx, g.orWarmUpPrune(ctx, s, f))
		}
	}
	if doubt := g.doubtAboutAgeing(ctx, f); doubt != "" {
		return finding{report: g.reportFailure(t, f.InDoubt(doubt)), suspect: suspectAgeing}
	}
	found = g.classify(f)
	if ctx.Err() != nil {
		found.failure, found.report = f, g.reportFailure(t, f)
		return found
	}
	replays := g.timesFailing(ctx, s, f)
	// A small plan that never fails again would confirm any fix. The original plan is more useful then, if it does fail again.
	if replays.Failed == 0 && f.Plan != t.failure.Plan && f.Judgement.Reason.Invariant == t.failure.Judgement.Reason.Invariant {
		if original := g.timesFailing(ctx, s, t.failure); original.Failed > 0 {
			f = t.failure
			replays = original
			found = g.classify(f)
		}
	}
	if doubt := doubtAboutError(f); replays.Failed == 0 && doubt != "" {
		return finding{report: g.reportFailure(t, f.InDoubt(doubt)), replays: replays}
	}
	g.offerFailingOpen(ctx, f, &found)
	g.advise(ctx, b, f, &found, replays.AllFailed())
	f = g.traced(ctx, b, f)
	found.failure, found.report = f, g.reportFailure(t, f)
	culprit := g.addStatements(ctx, b, f, &found.report, replays.AllFailed())
	g.adviseByStatements(f, culprit, &found)
	found.replays = replays
	found.report.Replay = replays.String()
	return found
}

// timesFailing runs a failed plan again. If a few runs of a race pass, it goes on for as long as the printed command would.
func (g *Campaign) timesFailing(ctx context.Context, s *diagnose.Shrinker, f *diagnose.Failure) diagnose.Replays {
	replays := s.Replay(ctx, f)
	if replays.Failed > 0 || f.Plan.Tier == plan.Stepped {
		return replays
	}
	_, more, _ := g.repeat(ctx, f.Plan, g.Config.Plans, g.Config.Budget) // the failure stands, whatever happens here
	return replays.Plus(more)
}

// How often a plan that passes runs again. Concurrent workers may violate an invariant only now and then.
const (
	replaysStepped    = 5
	replaysConcurrent = 100
)

// repeat runs a plan until it fails, or until its time is over. times limits the runs; 0: the usual number for its tier.
func (g *Campaign) repeat(ctx context.Context, p *plan.Plan, times int, limit time.Duration) (last *diagnose.Played, r diagnose.Replays, err error) {
	b := g.newSandbox()
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	usual := replaysConcurrent
	if p.Tier == plan.Stepped {
		usual = replaysStepped
	}
	has := upTo(cmp.Or(times, usual), 1, time.Now().Add(limit))
	for has(r.Runs) && (last == nil || last.Passed()) {
		played, result, err := g.replayInTime(ctx, b, p, playOptions{fresh: true, checkTwice: r.Runs == 0})
		if err != nil && ctx.Err() != nil && last != nil {
			break // the earlier runs count
		}
		if err != nil {
			return nil, r, err
		}
		if g.mayHaveWaited(played.Result, result) {
			r.Runs++
			return played, r, nil
		}
		if result != intime.InTime { // such a pass would confirm any fix
			return cmp.Or(last, played.InDoubt(lateReplay)), r, nil
		}
		r.Runs++
		last = played
	}
	if last.Violated() {
		r.Failed++
	}
	return last, r, nil
}
