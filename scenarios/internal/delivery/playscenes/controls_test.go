package playscenes

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// stalling has a scene that doubles an effect with skipped timers, after one that may be stuck once.
type stalling struct {
	Player
	timesOut, isStuckOnce bool
	forbidden             Shortcuts
}

func (p *stalling) Scenes() [][]Scene {
	return [][]Scene{{ForHandler("first", "w1 deliver k1")}, {ForHandler("stall", "w1 deliver k1 fault=stall point=before-effect")}}
}

func (p *stalling) Forbid(some Shortcuts) { p.forbidden |= some }

func (p *stalling) SpareStalledWorkers() { p.forbidden &^= SkippedTimers }

func (p *stalling) HoldEverywhere(context.Context) func(context.Context) (bool, error) {
	return func(context.Context) (bool, error) { return false, nil }
}

func (p *stalling) Play(ctx context.Context, all []Scene) ([]Outcome, error) {
	o, err := p.PlayAlone(ctx, all[0], NoShortcuts)
	return []Outcome{*o}, err
}

func (p *stalling) PlayAlone(_ context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	o := passOf(one)
	switch {
	case p.isStuckOnce:
		p.isStuckOnce = false
		o = violating(model.EveryMessageEnds)
		o.Shortcuts = Parallel
	case one.Title == "first":
	case !p.forbidden.Has(SkippedTimers), one.Control == HoldsStalled && !p.timesOut:
		o = violating(model.AtMostOneEffect)
		o.Shortcuts = SkippedTimers
	}
	o.Scene = one
	return &o, nil
}

// keeping fails with kept job workers, and maybe with all that are not new.
type keeping struct {
	Player
	failsWarm bool
}

func (keeping) Forbid(Shortcuts) {}

func (p keeping) PlayAlone(_ context.Context, one Scene, allowed Shortcuts) (*Outcome, error) {
	o := passOf(one)
	if allowed.Has(ReusedWorkers) && allowed.Has(KeptJobWorkers) || one.Control == WarmsWorkers && p.failsWarm {
		o = violating(model.NoLostEffect, deliverylog.JobOverdue)
		o.Scene, o.Shortcuts = one, allowed
	}
	return &o, nil
}

func TestKeptWorkersAreBlamedOnlyIfWarmOnesPass(t *testing.T) {
	for _, failsWarm := range []bool{false, true} {
		s := &Series{Player: keeping{failsWarm: failsWarm}, Config: &config.Config{}, Optional: ^NoShortcuts}
		s.Begin()
		seen := violating(model.NoLostEffect, deliverylog.JobOverdue)
		seen.Shortcuts = ReusedWorkers | KeptJobWorkers
		failed, err := s.Confirm(t.Context(), &seen)
		isOpen := failed != nil && failed.Report.Verdict == checker.Inconclusive
		if err != nil || isOpen != failsWarm || s.forbidden.Has(KeptJobWorkers) == failsWarm {
			t.Errorf("warm workers fail: %v; got %+v, %v, without %s", failsWarm, failed, err, s.forbidden)
		}
	}
}

// lateCommitter loses its message in each plan. Its last statement before the answer has these writes.
type lateCommitter struct {
	Player
	last deliverylog.Writes
}

func (lateCommitter) Scenes() [][]Scene { return nil }

func (lateCommitter) FirstScenes() []Scene { return nil }

func (p lateCommitter) PlayAlone(_ context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	o := violating(model.NoLostEffect, deliverylog.Statement, deliverylog.Acknowledged)
	o.Log.Events[0].Transaction, o.Log.Events[0].Writes = 1, p.last
	o.Scene, o.Report.Output = one, "listening"
	return &o, nil
}

func TestCrashShowsCommitThatRacedWithTheRead(t *testing.T) {
	clean := Named(plan.Handler, 2, "nothing went wrong", "w1 deliver k1")
	for atCrash, wantsCrash := range map[deliverylog.Writes]bool{"": true, deliverylog.Kept: false} {
		seen, _ := lateCommitter{last: deliverylog.Kept}.PlayAlone(t.Context(), clean, NoShortcuts)
		s := &Series{Player: lateCommitter{last: atCrash}, Config: &config.Config{}, Tier: plan.Handler}
		shown, err := s.reproduceLossByCrash(t.Context(), seen)
		if err != nil || (shown != seen) != wantsCrash {
			t.Errorf("writes at the crash %q: the failure shows %q, %v", atCrash, shown.Scene.Title, err)
		}
	}
}

func TestSkippedTimersAreBlamedOnlyAfterControlRun(t *testing.T) {
	for name, c := range map[string]struct {
		player stalling
		want   checker.Verdict
		doubts int
	}{
		"the worker goes on":     {stalling{}, checker.Violated, 0},
		"the worker gives up":    {stalling{timesOut: true}, checker.Pass, 0},
		"an earlier doubt stays": {stalling{timesOut: true, isStuckOnce: true}, checker.Pass, 1},
	} {
		s := &Series{Player: &c.player, Config: &config.Config{NoRandomPlans: true, StopsAtFirst: true}}
		s.Begin()
		r, err := s.Run(t.Context(), func(checker.Report) { t.Errorf("%s: a violation was told before its control run", name) })
		if err != nil || r.Verdict != c.want || len(r.Doubts) != c.doubts {
			t.Errorf("%s: %s, %v, doubts %q", name, r.Verdict, err, r.Doubts)
		}
	}
}
