package handlertest

import (
	"cmp"
	"context"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Measuring the lease and the window takes minutes with real processes or jobs, so this file looks for the usual bugs before that.

func (s immediateWork) playUsualScenes(ctx context.Context, series *playscenes.Series) (*checker.Report, error) {
	isMeasuredQuickly := !s.startsProcesses()
	if !s.isWholeHandlerTest() || isMeasuredQuickly {
		return nil, nil
	}
	set := s.workload.scenes()
	if failed, err := s.playRepeats(ctx, series, set.repeats); failed != nil || err != nil {
		return failed, err
	}
	if err := s.learnClaim(ctx); err != nil || !s.Claimless {
		return nil, err
	}
	isUnusual := func(scene playscenes.Scene) bool { return !breaksOnlyEffect(scene.Plan) }
	return series.PlayEarly(ctx, slices.DeleteFunc(slices.Concat(set.faults, set.serverCrashes), isUnusual), s.found)
}

// playUsualScenes breaks nothing, because a crashed job has a lease, or waits for a sweeper.
func (s deferredWork) playUsualScenes(ctx context.Context, series *playscenes.Series) (*checker.Report, error) {
	if !s.isWholeHandlerTest() {
		return nil, nil
	}
	return s.playRepeats(ctx, series, s.workload.scenes().repeats)
}

// isWholeHandlerTest is false for a loop, whose own test has played the usual scenes, and for runs that only inspect
// the handler or try a planted bug.
func (s *suite) isWholeHandlerTest() bool { return s.found != nil }

// playRepeats plays those of [sceneSet.repeats] in which no time passes.
func (s *suite) playRepeats(ctx context.Context, series *playscenes.Series, scenes []playscenes.Scene) (*checker.Report, error) {
	scenes = slices.DeleteFunc(scenes, letsTimePass)
	slices.SortStableFunc(scenes, func(a, b playscenes.Scene) int { // each number of messages needs its own clean runs
		return cmp.Compare(len(a.Plan.Keys), len(b.Plan.Keys))
	})
	return series.PlayEarly(ctx, scenes, s.found)
}

func letsTimePass(scene playscenes.Scene) bool {
	return slices.ContainsFunc(scene.Plan.Steps, func(step plan.Step) bool { return step.Verb == plan.ClockStep })
}

// breaksOnlyEffect reports whether the plan is one delivery whose effect fails, or that crashes at its effect or after its end.
func breaksOnlyEffect(p *plan.Plan) bool {
	step := p.Steps[0]
	breaksEffect := step.Fault == plan.Crash || step.Fault == plan.EffectRequestLost
	return len(p.Steps) == 1 && step.Point != "" && breaksEffect
}
