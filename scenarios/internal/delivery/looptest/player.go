package looptest

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds each plan a lane and offsets, and plays it.

// Play implements [playscenes.Player].
func (s *suite) Play(ctx context.Context, scenes []playscenes.Scene) ([]playscenes.Outcome, error) {
	endsBatch := func(o *playscenes.Outcome) bool { return o.IsProof() || o.HasWaited() }
	outcomes, err := s.PlayAmongOthers(ctx, s, scenes, endsBatch)
	for i := range outcomes {
		outcomes[i].Shortcuts |= playscenes.Parallel
	}
	return outcomes, err
}

// needOf says what a plan takes. A plan that crashes the server runs alone, and in the only namespace. A plan that ages the data,
// whose total is watched, or whose loop is serial has its lane to itself.
func (s *suite) needOf(p *plan.Plan) rig.Need {
	n := rig.Need{Slots: 1, OwnLane: s.watchesTotal() || s.hasLongLease() || s.isSerial, WaitsForLane: true}
	n.ClosesOthers = rig.CrashesServer(p)
	allSlots := parallelPlans(s.Harness, s.Config)
	agesSharedLane := !n.OwnLane && slices.ContainsFunc(p.Steps, isClock)
	switch {
	case n.ClosesOthers || s.sharesOffsets || agesSharedLane:
		n.Slots = allSlots
	case n.OwnLane:
		n.Slots = allSlots / rig.MostLanes
	}
	return n
}

// takeOffsets reserves a range of offsets for a plan, and returns the first. The range has room to spare, because each
// fault can lead to a few probes, and a loop can publish, too.
func (s *suite) takeOffsets(p *plan.Plan) int64 {
	const sparePerPlan, sparePerFault = 20, 8
	n := sparePerPlan + len(p.Steps)
	for _, step := range p.Steps {
		if step.Verb != plan.PublishStep {
			n += sparePerFault * max(1, step.Rounds)
		}
	}
	return s.offsets.Add(int64(n)) - int64(n)
}

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, scene playscenes.Scene, allowed playscenes.Shortcuts) (*playscenes.Outcome, error) {
	need := s.needOf(scene.Plan)
	allowed &^= playscenes.ReusedBackends.If(need.ClosesOthers) // the server crashes
	l, leave, err := s.Enter(ctx, need)
	if err != nil {
		return nil, err
	}
	defer leave()
	return s.play(ctx, scene, mode{lane: l, firstOffset: s.takeOffsets(scene.Plan), allowed: allowed})
}

// PlayIn implements [rig.LanePlayer].
func (s *suite) PlayIn(ctx context.Context, scene playscenes.Scene, l *rig.Lane) (*playscenes.Outcome, error) {
	return s.play(ctx, scene, mode{lane: l, firstOffset: s.takeOffsets(scene.Plan)})
}

// PlayPatiently implements [playscenes.Player]. A plan has already waited for long before it calls a message stuck, but not for a long lease.
func (s *suite) PlayPatiently(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	invariant := stuck.Report.Reasons[0].Invariant
	lacksEffect := invariant == model.EveryMessageEnds || invariant == model.NoLostEffect
	if stuck.Shortcuts.Has(playscenes.Aged) && lacksEffect {
		return stuck.AddFact(deliverylog.LeaseAged, "a long time"), nil
	}
	mayBeClaimed := stuck.Log.Has(deliverylog.Unacknowledged) && !stuck.Scene.Plan.IsFaultless()
	if !stuck.Log.Has(deliverylog.EndsWaiting) && !mayBeClaimed {
		return stuck, nil // no lease has held the message
	}
	knowsLease := s.hasLongLease() || s.Config.LeaseIsKnown
	if !s.canAge || knowsLease {
		return stuck, nil
	}
	if stuck.Unmoved != "" {
		return stuck.AddFact(deliverylog.LeaseUnknown, stuck.Unmoved), nil
	}
	return s.tryLongestLease(ctx, stuck)
}

// tryLongestLease finds out whether a stuck message only waits for a lease that the kit has failed to measure.
func (s *suite) tryLongestLease(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	need := s.needOf(stuck.Scene.Plan)
	need.Slots = parallelPlans(s.Harness, s.Config)
	l, leave, err := s.Enter(ctx, need)
	if err != nil {
		return nil, err
	}
	defer leave()
	aged, err := s.play(ctx, stuck.Scene, mode{lane: l, firstOffset: s.takeOffsets(stuck.Scene.Plan), assumedLease: observe.LongestLease})
	if err != nil || aged.Violated() || !aged.Shortcuts.Has(playscenes.Aged) {
		return stuck, err
	}
	return stuck.AddFact(deliverylog.LeaseLonger, observe.Short(observe.LongestLease)), nil
}
