package rig

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// stuckOnce fails its first plan, whatever the backends.
type stuckOnce struct {
	playscenes.Player
	runs int
}

func (*stuckOnce) FirstScenes() []playscenes.Scene { return make([]playscenes.Scene, 1) }

func (p *stuckOnce) PlayAlone(_ context.Context, _ playscenes.Scene, allowed playscenes.Shortcuts) (*playscenes.Outcome, error) {
	o := &playscenes.Outcome{Log: &deliverylog.Log{}, Shortcuts: allowed, Report: checker.Report{Verdict: checker.Pass}}
	p.runs++
	if p.runs == 1 {
		o.Report = checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: model.EveryMessageEnds}}}
	}
	return o, nil
}

func TestTryOfReuseHidesNoViolation(t *testing.T) {
	r := newRig()
	r.usesPostgres.Store(true)
	series := &playscenes.Series{Player: &stuckOnce{}, Config: r.Config}
	series.Begin()
	if failed, err := r.TryReuse(t.Context(), series); err != nil || failed == nil || failed.Report.Verdict != checker.Inconclusive {
		t.Errorf("%+v, %v; want an inconclusive result", failed, err)
	}
}
