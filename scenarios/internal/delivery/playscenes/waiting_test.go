package playscenes

import (
	"context"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// refusing has a scene whose message seems stuck, and then another scene.
type refusing struct {
	Player
	endsWithPatience bool
	events           []string
}

func (p *refusing) Scenes() [][]Scene {
	return [][]Scene{{ForHandler("stuck", "w1 deliver k1 fault=crash point=before-effect")}, {ForHandler("later", "w1 deliver k1")}}
}

func (p *refusing) Play(ctx context.Context, scenes []Scene) (outcomes []Outcome, _ error) {
	for _, scene := range scenes {
		p.events = append(p.events, scene.Title)
		o, _ := p.PlayAlone(ctx, scene, NoShortcuts)
		outcomes = append(outcomes, *o)
	}
	return outcomes, nil
}

func (p *refusing) PlayAlone(_ context.Context, scene Scene, _ Shortcuts) (*Outcome, error) {
	o := passOf(scene)
	if scene.Title == "stuck" && !scene.Random {
		o = violating(model.EveryMessageEnds)
		o.Scene = scene
	}
	return &o, nil
}

func (p *refusing) StartConfirming(context.Context, *Outcome) func(context.Context) bool {
	return func(context.Context) bool { return !p.endsWithPatience }
}

func (p *refusing) PlayPatiently(_ context.Context, stuck *Outcome) (*Outcome, error) {
	p.events = append(p.events, "patience")
	if p.endsWithPatience {
		return new(passOf(stuck.Scene)), nil
	}
	return stuck, nil
}

func TestScenesRunWhileStuckMessageIsAwaited(t *testing.T) {
	for endsWithPatience, want := range map[bool]checker.Verdict{false: checker.Violated, true: checker.Pass} {
		player := &refusing{endsWithPatience: endsWithPatience}
		s := &Series{Player: player, Config: &config.Config{NoRandomPlans: true, Budget: config.DefaultBudget}}
		s.Begin()
		r, err := s.Run(t.Context(), func(checker.Report) {})
		if err != nil || r.Verdict != want {
			t.Errorf("the verdict is %s, %v; want %s", r.Verdict, err, want)
		}
		if later := slices.Index(player.events, "later"); later < 0 || later > slices.Index(player.events, "patience") {
			t.Errorf("the later scene has waited for the confirmation: %q", player.events)
		}
		if endsWithPatience && !slices.Contains(r.HandWritten, "stuck") {
			t.Errorf("the pass lacks the scene that seemed stuck: %q", r.HandWritten)
		}
	}
}

func TestDisturbedRunCountsOnlyForFurtherRows(t *testing.T) {
	o := violating(model.AtMostOneEffect)
	o.MarkFaithful()
	if new(Series).needsRerun(&o) {
		t.Error("a faithful run has to run again")
	}
	o.MayBeDisturbed = true
	if !new(Series).needsRerun(&o) || (&Series{isGoingOn: true}).needsRerun(&o) {
		t.Error("want a rerun for the first finding, and none for a further one")
	}
}

// pausing has two scenes with a long pause, which no report lists. The second one fails.
type pausing struct {
	Player
	waits map[string]int // by title
}

func (*pausing) Scenes() [][]Scene {
	scenes := []Scene{ForHandler("right", "w1 deliver k1"), ForHandler("wrong", "w1 deliver k1; w2 deliver k1")}
	for i := range scenes {
		scenes[i].Random = true
	}
	return [][]Scene{scenes}
}

func (p *pausing) Play(ctx context.Context, scenes []Scene) (outcomes []Outcome, _ error) {
	for _, scene := range scenes {
		o := &Outcome{Scene: scene, IsWaiting: true}
		if scene.OnWait == WaitsInPlace {
			o, _ = p.PlayAlone(ctx, scene, NoShortcuts)
		}
		outcomes = append(outcomes, *o)
	}
	return outcomes, nil
}

func (p *pausing) PlayAlone(_ context.Context, scene Scene, _ Shortcuts) (*Outcome, error) {
	p.waits[scene.Title]++
	o := passOf(scene)
	if scene.Title == "wrong" {
		o = violating(model.AtMostOneEffect)
		o.Scene = scene
	}
	o.MarkFaithful()
	return &o, nil
}

func TestRunThatGoesOnAwaitsNoPassedSceneAgain(t *testing.T) {
	player := &pausing{waits: map[string]int{}}
	s := &Series{Player: player, Config: &config.Config{NoRandomPlans: true}}
	s.Begin()
	r, err := s.Run(t.Context(), func(checker.Report) {})
	if err != nil || r.Verdict != checker.Violated {
		t.Fatalf("the verdict is %s, %v", r.Verdict, err)
	}
	if player.waits["right"] != 1 {
		t.Errorf("the scene that passes has waited %d times", player.waits["right"])
	}
}
