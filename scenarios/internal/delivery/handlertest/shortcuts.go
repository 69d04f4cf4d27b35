package handlertest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, scene playscenes.Scene, allowed playscenes.Shortcuts) (*playscenes.Outcome, error) {
	m := faithfully().with(allowed)
	m.takesStandby = m.may(playscenes.SparedProcess)
	m.sparesJobWorker = m.may(playscenes.KeptJobWorkers) && scene.Random
	if m.may(playscenes.Aged) {
		m.realTimeUpTo = 0
	}
	if m.may(playscenes.RestoredRows) {
		ctx = ageing.WithShortcut(ctx, &s.AgeingShortcut)
	}

	m.control = scene.Control
	if m.control == playscenes.WarmsWorkers {
		m = m.with(playscenes.KeptJobWorkers)
	}
	if !s.isInBackground(scene, m) {
		s.sayLongRun(m)
	}
	if m.may(playscenes.KeptJobWorkers) && !m.needsNewWorkers() {
		if err := s.createKeptWorkers(ctx, m); err != nil {
			return nil, err
		}
	}
	return s.play(ctx, scene, m)
}

// Forbid implements [playscenes.Player].
func (s *suite) Forbid(shortcuts playscenes.Shortcuts) {
	s.Rig.Forbid(shortcuts)
	if shortcuts.Has(playscenes.ReusedBackends) {
		s.backends.hasAffectedPlan.Store(true)
	}
}

// ages reports whether the kit may age the data instead of waiting.
func (s *suite) ages() bool { return s.whyNotAged() == "" }

// whyNotAged completes "…, because". It is empty if ageing is trusted.
func (s *suite) whyNotAged() string {
	if !s.Allowed().Has(playscenes.Aged) {
		return "a plan failed with aged data and passed in real time"
	}
	if failure := s.ageingFailure.Load(); failure != nil && s.times.whyNotAgeable == "" {
		return *failure
	}
	return s.times.whyNotAgeable
}

// agesUnderWorker reports whether the kit may also age the data while a worker is at work.
func (s *suite) agesUnderWorker() bool {
	return s.times.isAgeableUnderWorker && s.Allowed().Has(playscenes.AgedUnderWorker)
}

// longestPause is the longest time that a plan lets pass in real time.
func (s *suite) longestPause() time.Duration {
	if !s.Allowed().Has(playscenes.Aged) {
		return max(s.times.affordablePause, longestWait)
	}
	return s.times.affordablePause
}

// shortcutsTaken returns the shortcuts of this run, apart from those that [rig.Run.Judge] knows.
func (x *execution) shortcutsTaken(l *deliverylog.Log) playscenes.Shortcuts {
	taken := x.shortcuts & (playscenes.SparedProcess | playscenes.ParallelNamespaces | playscenes.Parallel)
	hasUsedState := x.may(playscenes.ReusedBackends|playscenes.SparedProcess) || x.jobs.HasKeptWorker() || l.Has(deliverylog.RenewsClaims)
	taken |= playscenes.ReusedWorkers.If(hasUsedState && !x.needsNewWorkers())
	taken |= playscenes.SparedProcess.If(x.tookStandby)
	taken |= playscenes.KeptJobWorkers.If(x.jobs.HasKeptWorker())
	taken |= playscenes.AnyOffset.If(x.takesAnyOffset)
	taken |= playscenes.SkippedTimers.If(x.skippedTimers)
	taken |= playscenes.AgedUnderWorker.If(x.agedUnderWorker)
	return taken
}
