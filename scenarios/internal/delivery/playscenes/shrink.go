package playscenes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/shrink"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// shrink makes a random plan or a schedule shorter; a scene is as short as it can be. The shorter plan has to fail alone, too. A plan that
// has waited for the recovery time stays as it is, because each try would wait again.
func (s *Series) shrink(ctx context.Context, failed *Outcome) *Outcome {
	if !failed.Scene.Random || failed.alone == 0 || failed.HasWaited() {
		return failed
	}
	failsAlike := func(o Outcome) bool {
		needsControl := o.Shortcuts.Has(SkippedTimers) && !failed.Shortcuts.Has(SkippedTimers)
		return o.Violated() && o.Report.Reasons[0].Wrong == failed.Report.Reasons[0].Wrong && !needsControl
	}
	sceneOf := func(p *plan.Plan) Scene {
		one := failed.Scene.With(p)
		if _, tellsPlans := s.Player.(Searcher); tellsPlans {
			one.Title = SceneOf(s.Player, p).Title
		}
		return one
	}
	shrinker := shrink.Shrinker{Plan: failed.Scene.Plan, AtOnce: s.AtOnce, Until: time.Now().Add(s.Config.Budget)}
	shrinker.FirstFailing = func(ctx context.Context, candidates []*plan.Plan) int {
		var all []Scene
		for _, p := range candidates {
			all = append(all, sceneOf(p))
		}
		outcomes, _ := s.Play(ctx, all) // a plan that cannot run does not fail
		return slices.IndexFunc(outcomes, failsAlike)
	}
	if small := shrinker.Shrink(ctx); small != failed.Scene.Plan {
		if o, err := s.PlayAlone(ctx, sceneOf(small), NoShortcuts); err == nil && failsAlike(*o) && (o.IsProof() || !o.Shortcuts.Has(Aged)) {
			o.alone = 1
			return o
		}
	}
	return failed
}

// Replay plays the one plan that the settings name. It may fail only now and then, so it runs several times.
func (s *Series) Replay(ctx context.Context) (checker.Report, error) {
	text, err := s.Config.PlanText()
	if err != nil {
		return checker.Report{}, err
	}
	p, err := plan.Parse(text)
	if err != nil {
		return checker.Report{}, err
	}
	if p.Tier != s.Tier {
		return checker.Report{}, fmt.Errorf("scenarios: %s: EFFECTONCE_PLAN is a plan of the tier %s, and this test needs one of the tier %s", s.Name, p.Tier, s.Tier)
	}
	times := max(s.Config.Plans, replays)
	for n := 1; n <= times; n++ {
		o, err := s.PlayAlone(ctx, SceneOf(s.Player, p), NoShortcuts)
		if err == nil && o.Violated() && (o.Shortcuts.Has(Aged) || o.Log.Has(model.PauseLeftOut)) {
			o, err = s.withPatience(ctx, o)
		}
		if err != nil {
			return checker.Report{}, err
		}
		if s.Add(o); o.Violated() {
			r := s.Failure(o)
			r.Replay = fmt.Sprintf("1 of %d", n)
			return r, nil
		}
	}
	r := s.pass()
	r.Replay = fmt.Sprintf("0 of %d", times)
	r.Completeness, r.Shortfalls = checker.Partial, []checker.Shortfall{{What: "only the plan of EFFECTONCE_PLAN ran"}}
	return r, nil
}

// timesFailed says how often a failing plan fails alone, as the printed command runs it. A plan that waits for a stuck message does
// not run once more.
func (s *Series) timesFailed(ctx context.Context, o *Outcome) (string, error) {
	if o.alone == 0 {
		return fmt.Sprintf("0 of %d", replays), ctx.Err()
	}
	failed, runs := 1, o.alone
	for ; runs < replays && o.IsProof() && !o.HasWaited(); runs++ {
		again, err := s.PlayAlone(ctx, o.Scene, NoShortcuts)
		if err != nil {
			return "", err
		}
		if again.Violated() {
			failed++
		}
	}
	return fmt.Sprintf("%d of %d", failed, runs), nil
}
