package rig

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

func TestOnlyTwoPlansWaitInVain(t *testing.T) {
	r := newRig()
	var told []string
	r.Name, r.Config.Progress = "shop", func(line string) { told = append(told, line) }
	const quiet, limit = 10 * time.Second, 40 * time.Second

	beside, ctx := r.NewRun(nil, nil), r.AmongOthers(t.Context(), nil)
	beside.AwaitsRecovery(ctx, quiet, limit, "it goes on")
	if beside.AwaitsRecovery(ctx, 2*quiet, limit, "it goes on"); beside.Err(ctx) != nil {
		t.Errorf("no plan has failed yet, but a wait ended with %v", beside.Err(ctx))
	}
	if want := []string{"shop: waiting up to 40s until it goes on; a shorter RecoversWithin shortens this wait"}; !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}

	r.recovery.note(&playscenes.Outcome{Report: checker.Report{Verdict: checker.Violated}, Log: &model.DeliveryLog{Events: []model.DeliveryEvent{{What: model.LoopStalled}}}})
	if beside.AwaitsRecovery(ctx, 2*quiet, limit, "it goes on"); !errors.Is(beside.Err(ctx), playscenes.ErrLeftOut) {
		t.Errorf("the plan beside it goes on: %v", beside.Err(ctx))
	}
	confirmation := r.NewRun(nil, nil)
	if confirmation.AwaitsRecovery(t.Context(), quiet, limit, "it goes on"); confirmation.Err(ctx) != nil {
		t.Errorf("the confirmation ended with %v", confirmation.Err(ctx))
	}
}
