package playscenes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/shrink"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// shrink makes a random plan or a schedule shorter; a scene is as short as it can be. The shorter plan has to fail alone, too. A plan that
// has waited for the recovery time stays as it is, because each try would wait again.
func (s *Series) shrink(ctx context.Context, failed *Outcome) *Outcome {
	if !failed.Scene.Random || failed.runsAlone == 0 || failed.HasWaited() {
		return failed
	}
	failsAlike := func(o Outcome) bool {
		needsControl := o.Shortcuts.Has(SkippedTimers) && !failed.Shortcuts.Has(SkippedTimers)
		return o.Violated() && o.Report.Reasons[0].Wrong == failed.Report.Reasons[0].Wrong && !needsControl
	}
	sceneOf := func(p *plan.Plan) Scene {
		scene := failed.Scene.With(p)
		if _, tellsPlans := s.Player.(Searcher); tellsPlans {
			scene.Title = SceneOf(s.Player, p).Title
		}
		return scene
	}
	shrinker := shrink.Shrinker{Plan: failed.Scene.Plan, AtOnce: s.AtOnce, Until: time.Now().Add(s.Config.Budget)}
	shrinker.FirstFailing = func(ctx context.Context, candidates []*plan.Plan) int {
		var scenes []Scene
		for _, p := range candidates {
			scenes = append(scenes, sceneOf(p))
		}
		outcomes, _ := s.Play(ctx, scenes) // a plan that cannot run does not fail
		return slices.IndexFunc(outcomes, failsAlike)
	}
	small := shrinker.Shrink(ctx)
	if small == failed.Scene.Plan {
		return failed
	}
	o, err := s.PlayAlone(ctx, sceneOf(small), NoShortcuts)
	if err != nil || !failsAlike(*o) {
		return failed
	}
	if !o.IsProof() && o.Shortcuts.Has(Aged) { // ageing may have caused that timeout
		return failed
	}
	o.runsAlone = 1
	return o
}

// timesFailed says how often a failing plan fails alone, as the printed command runs it. A slow plan does not run once more.
func (s *Series) timesFailed(ctx context.Context, o *Outcome) (string, error) {
	if o.runsAlone == 0 {
		return fmt.Sprintf("0 of %d", replays), ctx.Err()
	}
	failed, runs := 1, o.runsAlone
	for ; runs < replays && o.IsProof() && !o.isSlow(); runs++ {
		again, err := s.PlayAlone(ctx, o.Scene, NoShortcuts)
		if err != nil {
			return "", err
		}
		if again.Doubtful {
			break
		}
		if again.Violated() {
			failed++
		}
	}
	return fmt.Sprintf("%d of %d", failed, runs), nil
}
