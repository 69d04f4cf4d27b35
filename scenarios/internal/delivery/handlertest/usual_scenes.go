package handlertest

import (
	"cmp"
	"context"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// playUsualScenes looks for the usual bugs before the lease and the window are measured, because that takes minutes with real
// processes or jobs. Other handlers are measured in a moment.
func (s *suite) playUsualScenes(ctx context.Context, series *playscenes.Series) (*checker.Report, error) {
	isMeasuredQuickly := !s.defersWork && s.workers.shortestStart.Load() == 0
	if s.found == nil || isMeasuredQuickly {
		return nil, nil
	}
	batches := s.Scenes()
	first := slices.DeleteFunc(batches[0], letsTimePass)
	slices.SortStableFunc(first, func(a, b playscenes.Scene) int { // each number of messages needs its own clean runs
		return cmp.Compare(len(a.Plan.Keys), len(b.Plan.Keys))
	})
	if failed, err := series.PlayEarly(ctx, first, s.found); failed != nil || err != nil {
		return failed, err
	}
	if s.defersWork { // a crashed job has a lease, or waits for a sweeper
		return nil, nil
	}
	if err := s.learnClaim(ctx); err != nil || !s.Claimless {
		return nil, err
	}
	isUnusual := func(scene playscenes.Scene) bool { return !breaksOnlyEffect(scene.Plan) }
	return series.PlayEarly(ctx, slices.DeleteFunc(slices.Concat(batches[1:]...), isUnusual), s.found)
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
