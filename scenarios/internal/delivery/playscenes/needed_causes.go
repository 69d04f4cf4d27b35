package playscenes

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A row names a cause only if the harm needs it. So the plan of a finding runs once without each kind of disturbance that it has.

// withoutBystanders returns the outcome of the plan with the fewest disturbances that shows the same harm. It returns nil if that
// harm is a known finding.
func (s *Series) withoutBystanders(ctx context.Context, failed *Outcome) *Outcome {
	known := s.confirmedFindings()
	for _, p := range controlsOf(failed) {
		control, err := s.playControl(ctx, failed, p)
		if err != nil { // a plan that cannot run shows nothing
			continue
		}
		control.assumeRisksOf(known) // the harm of the whole plan is one that those risks leave
		if !control.Violated() {
			continue
		}
		isSameHarm := control.Report.Reasons[0].Invariant == failed.Report.Reasons[0].Invariant
		switch {
		case isSameHarm && !control.isNewBeside(known):
			return nil
		case isSameHarm && control.isAsCertainAs(failed):
			control.runsAlone = 1
			return s.withoutBystanders(ctx, control)
		}
		s.postpone(control)
	}
	return failed
}

// isAsCertainAs reports whether a violation needs no further confirmation than another one has had.
func (o *Outcome) isAsCertainAs(confirmed *Outcome) bool {
	if o.Log.Has(deliverylog.PublishedOnAndOn) { // both runs have seen a publish after the same wait
		return confirmed.Log.Has(deliverylog.PublishedOnAndOn)
	}
	return o.IsProof() && (!o.Shortcuts.Has(SkippedTimers) || confirmed.Shortcuts.Has(SkippedTimers))
}

// playControl hides no known finding.
func (s *Series) playControl(ctx context.Context, failed *Outcome, p *plan.Plan) (*Outcome, error) {
	scene := Scene{Title: failed.Scene.Title, Plan: p, Random: true}
	if _, tellsPlans := s.Player.(Searcher); tellsPlans {
		scene = SceneOf(s.Player, p)
	}
	o, err := s.playFaithfully(ctx, scene)
	if err != nil {
		return nil, err
	}
	return o, s.controlCrash(ctx, o)
}

// controlsOf also leaves out the only fault of a scene, because the first scene may have passed by luck. A lone pause stays: it only
// forces a race. But no race keeps a relay repeating itself.
func controlsOf(failed *Outcome) (controls []*plan.Plan) {
	p := failed.Scene.Plan
	if failed.Scene.Random || !p.HasLonePause() || failed.Log.Has(deliverylog.PublishedOnAndOn) {
		controls = plan.WithoutEachDisturbance(p)
	}
	if p.SharesProcess() {
		controls = append(controls, plan.InSeparateProcesses(p))
	}
	harmed := failed.Report.Reasons[0].MessageID
	blamesOthers := slices.Equal(rowOf(harmed, failed.Log, ""), []model.Cause{rows.OtherMessage})
	areIndependent := !failed.Log.Has(deliverylog.OfKind) && p.Tier != plan.Relay // unlike the events about one thing
	if !blamesOthers || !areIndependent {
		return controls
	}
	if alone := plan.OnlyKeys(p, func(key int) bool { return nameOfMessage(key) == harmed }); len(alone.Keys) == 1 && len(p.Keys) > 1 {
		controls = append(controls, alone)
	}
	return controls
}
