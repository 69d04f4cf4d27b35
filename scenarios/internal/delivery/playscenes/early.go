package playscenes

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// PlayEarly plays scenes before the lease and the dedup window are measured, and returns the report of a violation. A run in which
// time has mattered counts for nothing, and [Series.Run] plays its scene again.
func (s *Series) PlayEarly(ctx context.Context, scenes []Scene, found func(checker.Report)) (*checker.Report, error) {
	c := s.Config
	if c.Plan != "" || !c.HasTier(plan.Handwritten) || Keeps(c, s.Tier) {
		return nil, nil
	}
	scenes = s.chosen(scenes)
	for i, scene := range scenes {
		activity.Of(ctx).Enter(fmt.Sprintf("trying the usual faults, %d of %d", i+1, len(scenes)))
		outcomes, err := s.Play(ctx, []Scene{scene})
		if err != nil {
			return nil, err
		}
		o := &outcomes[0]
		isClearPass := o.passed() && !o.Missed && !o.Doubtful
		switch {
		case o.Log.Has(deliverylog.TimePasses): // counts for nothing
		case isClearPass && o.Report.Counts.Unavoidable == 0:
			s.Add(o)
			s.passedEarly = append(s.passedEarly, scene.Title)
		case o.IsProof():
			failed, err := s.Confirm(ctx, o)
			if err != nil {
				return nil, err
			}
			if failed != nil && failed.IsProof() && failed.runsAlone > 0 {
				found(s.Failure(failed))
				r, err := s.finish(ctx, failed)
				return &r, err
			}
			s.early = cmp.Or(s.early, failed) // a later scene may force what chance has shown
		}
	}
	return nil, nil
}

func (s *Series) hasPassedEarly(scene Scene) bool { return slices.Contains(s.passedEarly, scene.Title) }
