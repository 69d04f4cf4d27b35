package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Ageing differs from real time in three ways: it rewrites the records, it takes no time, and it misses a timestamp that a call
// has read already. Control runs test each difference. A violation after an ageing counts only if none of them explains it.

const (
	// controlRuns allows for a plan that fails only now and then.
	controlRuns = 3
	// maxAwaitedSteps bounds the time of a control run, which waits in real time at each clock step.
	maxAwaitedSteps = 30
)

// doubtAboutAgeing says why a failure may come from ageing. It is empty if the failure stands.
func (g *Campaign) doubtAboutAgeing(ctx context.Context, f *diagnose.Failure) string {
	if !followsAgeing(f) {
		return ""
	}
	id := f.Judgement.Reason.Invariant
	awaited := target.WholeSeconds(g.Planner.Profile.Contract.ClockError + 1)
	missedExpiry := id == model.TakeoverAfterExpiry || id == model.ForgottenAfterWindow
	var why string
	switch {
	case missedExpiry && agedInsideCall(f) && !g.failsWithRealWait(ctx, withAgeingRepeated(f), awaited, 1):
		why = "a call may have written back a time that it had read before the ageing"
	case len(f.Result.Ageing.Moments) <= maxAwaitedSteps && !g.failsWithRealWait(ctx, f.Plan, awaited, controlRuns):
		why = fmt.Sprintf("it has not failed again with %v of each step in real time", awaited)
	case f.Plan.Tier == plan.Stepped && g.failsOnlyWithAgeing(ctx, f.Plan, awaited):
		why = "the store answers otherwise after a second of ageing than after a real one"
	default:
		return ""
	}
	return fmt.Sprintf("a plan violated %s after the kit had aged the data, but %s. %s", id, why, target.InRealTimeInstead)
}

// followsAgeing reports whether the data aged between the calls that show a violation.
func followsAgeing(f *diagnose.Failure) bool {
	r, calls := f.Judgement.Reason, f.Result.History.Operations
	first := &calls[slices.Min(append([]int{r.WrongOperation}, r.Operations...))-1]
	last := &calls[max(r.WrongOperation, r.ShownBy)-1]
	return agedBetween(f, first.Call, last.Return)
}

func agedInsideCall(f *diagnose.Failure) bool {
	return slices.ContainsFunc(f.Judgement.Reason.Operations, func(id int) bool {
		o := &f.Result.History.Operations[id-1]
		return agedBetween(f, o.Call, o.Return)
	})
}

func agedBetween(f *diagnose.Failure, from, to int64) bool {
	return slices.ContainsFunc(f.Result.Ageing.Moments, func(moment int64) bool { return from < moment && moment < to })
}

// withAgeingRepeated repeats the plan's clock steps before the wrong answer. A call that overlaps the ageing can write an old
// timestamp back, and the repeated steps expire that one, too. If the plan then passes, the kit was at fault.
func withAgeingRepeated(f *diagnose.Failure) *plan.Plan {
	r := f.Judgement.Reason
	at := max(f.Result.Steps[max(r.WrongOperation, r.ShownBy)-1], 0)
	clockSteps := slices.DeleteFunc(slices.Clone(f.Plan.Steps[:at]), func(s plan.Step) bool { return s.Verb != plan.ClockStep })
	return plan.With(f.Plan, slices.Concat(f.Plan.Steps[:at], clockSteps, f.Plan.Steps[at:at+1]))
}

func withClockStepsAtMost(longest time.Duration, p *plan.Plan) *plan.Plan {
	steps := slices.Clone(p.Steps)
	for i := range steps {
		if steps[i].Verb == plan.ClockStep {
			steps[i].By = min(steps[i].By, longest)
		}
	}
	return plan.With(p, steps)
}

// failsOnlyWithAgeing reports whether a plan fails if the data ages by a second, and passes if the kit waits instead.
func (g *Campaign) failsOnlyWithAgeing(ctx context.Context, p *plan.Plan, awaited time.Duration) bool {
	barelyAged := withClockStepsAtMost(time.Second, p)
	if !g.failsWithRealWait(ctx, barelyAged, 0, 1) {
		return false
	}
	if g.failsWithRealWait(ctx, barelyAged, awaited, controlRuns) {
		return false
	}
	for range controlRuns - 1 {
		if !g.failsWithRealWait(ctx, barelyAged, 0, 1) {
			// The first failure may have been a race, which a wait hides. A rewritten record does its harm after a wait, too.
			agedAndAwaited := withClockStepsAtMost(awaited+time.Second, p)
			return g.failsWithRealWait(ctx, agedAndAwaited, awaited, controlRuns)
		}
	}
	return true
}

// failsWithRealWait reports whether one of the runs has a violation. awaited is the part of each clock step that passes in real time.
func (g *Campaign) failsWithRealWait(ctx context.Context, p *plan.Plan, awaited time.Duration, runs int) bool {
	b := g.newSandbox()
	defer b.Close(ctx) // the caller's sandbox meets the same errors
	b.Target.Awaited = awaited
	for range runs {
		if g.shrinker(b).Fails(ctx, p) != nil {
			return true
		}
	}
	return false
}

// reportWithoutAgeing repeats the run in real time, which needs a store with a short lease. If its TTL is long, the pass is partial.
func (g *Campaign) reportWithoutAgeing(ctx context.Context, doubt string) (checker.Report, error) {
	again := g.with(g.Target.WithoutAgeing())
	again.Found = g.Found
	again.Config.Duration = g.Config.Duration // the report has only the plans of this run
	again.gaps = append(slices.Clip(again.gaps), "ageing, because "+doubt)
	total, err := again.Run(ctx)
	if err != nil {
		return checker.Report{}, err
	}
	return again.Report(ctx, total)
}
