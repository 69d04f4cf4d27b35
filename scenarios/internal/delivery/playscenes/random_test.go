package playscenes

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// numbered is a player whose plans do what play says.
type numbered struct {
	Player
	drawn atomic.Int64
	play  func(number int64) checker.Report
}

func (n *numbered) Draw(int) Scene { return Scene{} }

func (n *numbered) Play(_ context.Context, all []Scene) ([]Outcome, error) {
	return []Outcome{{Scene: all[0], Log: &deliverylog.Log{}, Report: n.play(n.drawn.Add(1))}}, nil
}

func (n *numbered) PlayAlone(ctx context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	all, err := n.Play(ctx, []Scene{one})
	return &all[0], err
}

func randomPlans(n *numbered, plans int) *Series {
	s := &Series{Player: n, Config: &config.Config{Plans: plans, Budget: 4 * time.Minute}, AtOnce: 2}
	s.Begin()
	return s
}

func TestSlowPlanHoldsUpNoOther(t *testing.T) {
	const plans = 20
	others, ended := make(chan struct{}), atomic.Int64{}
	n := &numbered{play: func(number int64) checker.Report {
		if number == 1 {
			select {
			case <-others:
			case <-time.After(10 * time.Second):
				t.Error("the other plans wait for the slow one")
			}
		} else if ended.Add(1) == plans-1 {
			close(others)
		}
		return checker.Report{Verdict: checker.Pass}
	}}
	if failed, err := randomPlans(n, plans).playRandom(t.Context()); failed != nil || err != nil {
		t.Errorf("%v, %v", failed, err)
	}
}

func TestNoRandomPlanStartsAfterViolation(t *testing.T) {
	n := &numbered{play: func(number int64) checker.Report {
		if number < 5 {
			return checker.Report{Verdict: checker.Pass}
		}
		return checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: model.NoLostEffect}}}
	}}
	failed, err := randomPlans(n, 100).playRandom(t.Context())
	if failed == nil || err != nil {
		t.Fatalf("%v, %v, want a violation", failed, err)
	}
	if most := int64(5 + 1 + 1); n.drawn.Load() > most { // one more ran beside it, and one run confirms it
		t.Errorf("%d plans ran, want at most %d", n.drawn.Load(), most)
	}
}

// A plan has lost an effect, and the time of the test ends while another plan still runs.
func TestLostEffectCountsWhenAnotherPlanRunsOutOfTime(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	n := &numbered{play: func(number int64) checker.Report {
		if number == 1 {
			return checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: model.NoLostEffect}}}
		}
		cancel()
		return checker.Report{Verdict: checker.Pass}
	}}
	if failed, err := randomPlans(n, 2).playRandom(ctx); failed == nil || err != nil {
		t.Errorf("%v, %v, want the violation", failed, err)
	}
}
