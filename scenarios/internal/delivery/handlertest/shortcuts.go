package handlertest

import (
	"context"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, one playscenes.Scene, allowed playscenes.Shortcuts) (*playscenes.Outcome, error) {
	m := faithfully()
	m.fresh = !allowed.Has(playscenes.ReusedWorkers)
	m.pooled = allowed.Has(playscenes.ReusedBackends)
	m.spares = allowed.Has(playscenes.SparedProcess)
	m.takesStandby = m.spares
	m.sparesJobs = allowed.Has(playscenes.KeptJobWorkers) && one.Random
	m.only = allowed
	m.keepsData = one.Control == playscenes.KeepsData
	m.holds = one.Control == playscenes.HoldsStalled
	if m.holds {
		s.SayWaiting(s.Config.RecoveryWithoutLease(), "a stalled worker gives up")
	}
	if allowed.Has(playscenes.Aged) {
		m.waitsUpTo = 0
	}
	if allowed.Has(playscenes.RestoredRows) {
		ctx = ageing.WithShortcut(ctx, &s.Shortcut)
	}
	isWarm := one.Control == playscenes.WarmsWorkers
	if isWarm || allowed.Has(playscenes.KeptJobWorkers) && !m.fresh {
		if err := s.leaveJobWorkers(ctx, m); err != nil {
			return nil, err
		}
	}
	if isWarm {
		m.keepsRows = true
		m.only |= playscenes.KeptJobWorkers
	}
	return s.play(ctx, one, m)
}

// Forbid implements [playscenes.Player].
func (s *suite) Forbid(some playscenes.Shortcuts) {
	s.Rig.Forbid(some)
	if some.Has(playscenes.ReusedBackends) {
		s.misled.Store(true)
	}
	if some.Has(playscenes.AgedUnderWorker) {
		s.agesLive = false
	}
	if some.Has(playscenes.Aged) {
		s.whyNotAged = "a plan failed with aged data and passed in real time"
		s.longestPause = max(s.longestPause, longestWait)
	}
}

// shortcutsTaken returns those that only a handler's run has.
func (x *execution) shortcutsTaken(l *model.DeliveryLog) playscenes.Shortcuts {
	return playscenes.ReusedWorkers.If(!x.fresh && (x.pooled || x.spares || x.hasKeptWorker || l.Has(model.RenewsClaims))) |
		playscenes.SparedProcess.If(x.spares || x.tookStandby) |
		playscenes.KeptJobWorkers.If(x.hasKeptWorker) |
		playscenes.AnyOffset.If(x.suite.loop != nil && x.offsets == nil) |
		playscenes.SkippedTimers.If(x.outlasted) |
		playscenes.AgedUnderWorker.If(x.agedLive) |
		playscenes.ParallelNamespaces.If(x.inAnyLane) |
		playscenes.Parallel.If(!x.alone)
}
