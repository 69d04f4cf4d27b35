package playscenes

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// shrink makes a random plan that fails shorter; a scene is as short as it can be. In each round it plays all plans with one
// step fewer side by side, because each of them takes as long as a few leases. Package shrink would try them one after the
// other.
func (s *Series) shrink(ctx context.Context, best *Outcome) *Outcome {
	for best.Scene.Random && ctx.Err() == nil && len(best.Scene.Plan.Steps) > 1 {
		p := best.Scene.Plan
		var shorter []scene.Scene
		for i := range p.Steps {
			shorter = append(shorter, best.Scene.With(plan.With(p, slices.Delete(slices.Clone(p.Steps), i, i+1))))
		}
		outcomes, err := s.Play(ctx, shorter)
		if err != nil {
			return best
		}
		smaller := false
		for i := range outcomes {
			if o := &outcomes[i]; !smaller && o.Violated() && o.Report.Reasons[0].Wrong == best.Report.Reasons[0].Wrong {
				best, smaller = o, true
			}
		}
		if !smaller {
			break
		}
	}
	return best
}

// replay plays the one plan that the settings name. It may fail only now and then, so it runs several times.
func (s *Series) replay(ctx context.Context) (checker.Report, error) {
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
		o, err := s.PlayAlone(ctx, s.SceneOf(p))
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
	return r, nil
}

// replays is how often a failing plan runs again.
const replays = 3

// timesFailed runs a failing plan again. Its runs go side by side, because each can take several leases.
func (s *Series) timesFailed(ctx context.Context, o *Outcome) (string, error) {
	outcomes, err := s.Play(ctx, slices.Repeat([]scene.Scene{o.Scene}, replays))
	if err != nil {
		return "", err
	}
	failed := 0
	for i := range outcomes {
		if outcomes[i].Violated() {
			failed++
		}
	}
	return fmt.Sprintf("%d of %d", failed, replays), nil
}
