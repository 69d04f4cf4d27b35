package playscenes

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// lateToFire logs a crash only from one of its runs on.
type lateToFire struct {
	Player
	scene         Scene
	runs, firesIn int
}

func (p *lateToFire) Scenes() [][]Scene { return [][]Scene{{p.scene}} }

func (p *lateToFire) Play(ctx context.Context, all []Scene) ([]Outcome, error) {
	o, err := p.PlayAlone(ctx, all[0], NoShortcuts)
	return []Outcome{*o}, err
}

func (p *lateToFire) PlayAlone(_ context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	steps := []deliverylog.Step{deliverylog.Delivered, deliverylog.EffectApplied, deliverylog.Acknowledged}
	p.runs++
	if p.runs >= p.firesIn {
		steps = append(steps, deliverylog.WorkerCrashed)
	}
	l := &deliverylog.Log{}
	for _, step := range steps {
		l.Events = append(l.Events, deliverylog.Event{Message: 1, Delivery: 1, Worker: 1, What: step})
	}
	return Judge(one, l, time.Now(), false, TitleOf(l)), nil
}

func TestMissedSceneNeedsAReasonOrAnotherRun(t *testing.T) {
	const never = 100
	type result struct{ runs, passed, ruledOut, gaps, doubts int }
	crash := Named(plan.Handler, 1, "a worker crashed", "w1 deliver k1").Showing(Any(deliverylog.WorkerCrashed))
	required := crash.Needing(Required)
	for name, c := range map[string]struct {
		scene   Scene
		firesIn int
		want    result
	}{
		"fires later":                {required, 8, result{runs: 8, passed: 1}},
		"never fires":                {required, never, result{runs: 12, gaps: 1, doubts: 1}},
		"at an occasional place":     {crash.Needing(Wanted), never, result{runs: 4, gaps: 1}},
		"optional":                   {crash, never, result{runs: 1, gaps: 1}},
		"a reason in the log":        {required.Unless("why", Any(deliverylog.Acknowledged)), never, result{runs: 1, ruledOut: 1}},
		"a reason that it lacks":     {required.Unless("why", Any(deliverylog.WaitsForLock)), never, result{runs: 12, gaps: 1, doubts: 1}},
		"fires in spite of a reason": {required.Unless("why", Any(deliverylog.Acknowledged)), 1, result{runs: 1, passed: 1}},
	} {
		player := &lateToFire{scene: c.scene, firesIn: c.firesIn}
		s := &Series{Player: player, Config: &config.Config{}}
		s.Begin()
		r, err := s.RunScenes(t.Context())
		got := result{player.runs, len(r.HandWritten), len(r.RuledOut), len(r.Gaps), len(r.Doubts)}
		if got != c.want || err != nil {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}
