package rig

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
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

// With room for one plan, the second can only start if the first steps aside. The third needs all slots, so it waits for both.
func TestPlanThatOnlyWaitsLetsTheNextStart(t *testing.T) {
	r := newRig()
	if err := r.KeepLanes(t.Context(), 2, nil); err != nil {
		t.Fatal(err)
	}
	secondHasEnded := make(chan struct{})
	var firstIsOver atomic.Bool
	play := func(ctx context.Context, scene playscenes.Scene) (*playscenes.Outcome, error) {
		need := Need{Slots: 1}
		if scene.Title == "alone" {
			need.Slots = 2
			close(secondHasEnded)
		}
		_, leave, err := r.Enter(ctx, need)
		if err != nil {
			return nil, err
		}
		defer leave()
		switch scene.Title {
		case "waits":
			r.NewRun(nil, nil).AwaitsRecovery(ctx, 2*noticeableWait, time.Minute, "it goes on")
			<-secondHasEnded
			firstIsOver.Store(true)
		case "alone":
			if !firstIsOver.Load() {
				t.Error("a plan with all slots runs beside one that waits")
			}
		}
		return &playscenes.Outcome{}, nil
	}
	scenes := []playscenes.Scene{{Title: "waits"}, {Title: "works"}, {Title: "alone"}}
	if _, err := playscenes.SideBySide(t.Context(), scenes, 1, play, (*playscenes.Outcome).Violated); err != nil {
		t.Error(err)
	}
}
