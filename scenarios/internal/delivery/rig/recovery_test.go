package rig

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const recoveryTime = 40 * time.Second

// silentRelay loses the event of each scene but the clean one. Its outcomes say which kind of run they are from.
type silentRelay struct {
	playscenes.Player
	rig *Rig

	isRare     bool // only a run with shortcuts loses the event
	sharesPool bool // the latest plan takes the connections of the earlier ones
	started    atomic.Int64
}

func (p *silentRelay) FirstScenes() []playscenes.Scene {
	return []playscenes.Scene{playscenes.Named(plan.Relay, 1, "clean", "write k1")}
}

func (p *silentRelay) PlayAlone(ctx context.Context, scene playscenes.Scene, _ playscenes.Shortcuts) (*playscenes.Outcome, error) {
	return p.play(ctx, scene, "first run", true)
}

func (p *silentRelay) PlayIn(ctx context.Context, scene playscenes.Scene, _ *Lane) (*playscenes.Outcome, error) {
	number := p.started.Add(1)
	Midway(ctx)
	hasLostPool := p.sharesPool && p.started.Load() > number
	return p.play(ctx, scene, "twin", hasLostPool || (scene.Title != "clean" && !p.isRare))
}

func (p *silentRelay) play(ctx context.Context, scene playscenes.Scene, kind string, losesEvent bool) (*playscenes.Outcome, error) {
	o := &playscenes.Outcome{Scene: scene, Log: &deliverylog.Log{Scene: kind}, Report: checker.Report{Verdict: checker.Pass}}
	if !losesEvent {
		return o, nil
	}
	run := p.rig.NewRun(scene.Plan, nil)
	for began := time.Now(); time.Since(began) < recoveryTime; time.Sleep(100 * time.Millisecond) { // on the fake clock of synctest
		run.AwaitsRecovery(ctx, time.Since(began), recoveryTime, "it goes on")
		if err := run.Err(ctx); err != nil {
			return nil, err
		}
	}
	o.Report.Verdict = checker.Violated
	o.Log.Events = []deliverylog.Event{{What: deliverylog.LoopStalled}}
	return o, nil
}

// playAll plays twelve scenes, six at once, as the series does. It returns the kinds of the runs that count.
func (p *silentRelay) playAll(t *testing.T) (kinds []string) {
	p.rig = newRig()
	p.rig.PlansAtOnce = 6
	defer p.rig.StopBackground()
	var scenes []playscenes.Scene
	for n := range 12 {
		scene := playscenes.Named(plan.Relay, 1, fmt.Sprint("scene ", n), "write k1")
		scene.FillsTable = true
		scenes = append(scenes, scene)
	}
	for _, onWait := range []playscenes.OnWait{playscenes.WaitsInBackground, playscenes.WaitsInPlace} {
		for i := range scenes {
			scenes[i].OnWait = onWait
		}
		outcomes, err := p.rig.PlayAmongOthers(t.Context(), p, scenes, (*playscenes.Outcome).Violated)
		if err != nil {
			t.Fatal(err)
		}
		scenes = nil
		for _, o := range outcomes {
			if o.IsWaiting {
				scenes = append(scenes, o.Scene)
			} else if o.Violated() {
				kinds = append(kinds, o.Log.Scene)
			}
		}
	}
	return kinds
}

func TestSilentPlansWaitSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if got := new(silentRelay).playAll(t); !slices.Equal(got, slices.Repeat([]string{"twin"}, 12)) {
			t.Errorf("the violations are from %q, want 12 twins", got)
		}
		if took := time.Since(began); took > recoveryTime*5/4 {
			t.Errorf("the plans took %v of fake time", took)
		}
	})
}

func TestFirstRunCountsWithoutSilentTwin(t *testing.T) {
	for name, p := range map[string]*silentRelay{"rare loss": {isRare: true}, "shared pool": {sharesPool: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := p.playAll(t); !slices.Equal(got, slices.Repeat([]string{"first run"}, 12)) {
					t.Errorf("the violations are from %q, want 12 first runs", got)
				}
			})
		})
	}
}

func TestLongWaitIsToldOnce(t *testing.T) {
	r := newRig()
	var told []string
	r.Name = "shop"
	r.Config.Progress = func(line string) { told = append(told, line) }
	for _, quiet := range []time.Duration{time.Second, 10 * time.Second, 20 * time.Second} {
		r.NewRun(nil, nil).AwaitsRecovery(t.Context(), quiet, recoveryTime, "it goes on")
	}
	if want := []string{"shop: waiting up to 40s until it goes on; a shorter RecoversWithin shortens this wait"}; !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

func TestPlanThatWakesUpShowsQueue(t *testing.T) {
	for silence, want := range map[time.Duration]bool{5 * time.Second: false, 15 * time.Second: true, recoveryTime: false} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig()
			run := r.NewRun(nil, nil)
			run.AwaitsRecovery(t.Context(), silence, recoveryTime, "it goes on")
			run.Move()
			if r.mayHaveQueue() != want {
				t.Errorf("a move after %v shows a queue: %v", silence, !want)
			}
			time.Sleep(convincingWait) // on the fake clock
			if r.mayHaveQueue() {
				t.Errorf("the queue has outlasted a whole wait")
			}
		})
	}
}
