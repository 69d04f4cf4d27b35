package playscenes

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// sensitive fails whenever it takes all of some shortcuts.
type sensitive struct {
	Player
	failure       Outcome
	to, forbidden Shortcuts
}

func (p *sensitive) PlayAlone(_ context.Context, one Scene, allowed Shortcuts) (*Outcome, error) {
	if p.to != NoShortcuts && allowed&p.to == p.to {
		return new(p.failure), nil
	}
	return new(passOf(one)), nil
}

func (*sensitive) Scenes() [][]Scene { return nil }

func (*sensitive) Play(_ context.Context, scenes []Scene) ([]Outcome, error) {
	return []Outcome{passOf(scenes[0])}, nil
}

func (p *sensitive) Forbid(some Shortcuts) { p.forbidden |= some }

func TestControlRunsNameTheShortcut(t *testing.T) {
	const (
		partial = checker.Verdict("partial")
		many    = ReusedWorkers | Aged | RestoredRows | ReusedBackends
	)
	doubled, stuck := violating(model.AtMostOneEffect), violating(model.EveryMessageEnds)
	for name, c := range map[string]struct {
		failure                 Outcome
		taken, cause, forbidden Shortcuts
		want                    checker.Verdict
	}{
		"one of many":              {doubled, many, RestoredRows, RestoredRows, checker.Pass},
		"two together":             {stuck, many, Aged | RestoredRows, Aged | RestoredRows, checker.Pass},
		"one in a used worker":     {doubled, many, ReusedWorkers | ReusedBackends, ReusedBackends, checker.Pass},
		"ageing under a worker":    {doubled, many | AgedUnderWorker, Aged, AgedUnderWorker, checker.Pass},
		"the worker's memory":      {doubled, ReusedWorkers | ReusedBackends, ReusedWorkers, 0, checker.Inconclusive},
		"its memory, on aged data": {doubled, ReusedWorkers | Aged, ReusedWorkers, Aged, partial},
		"chance in a loop":         {doubled, ReusedBackends, 0, 0, checker.Violated},
		"stuck by chance":          {stuck, RestoredRows, 0, RestoredRows, partial},
		"slow beside other lanes":  {stuck, ParallelNamespaces, 0, ParallelNamespaces, checker.Pass},
		"doubled beside them":      {doubled, ParallelNamespaces, 0, ParallelNamespaces, partial},
	} {
		c.failure.Shortcuts = c.taken
		player := &sensitive{failure: c.failure, to: c.cause}
		s := &Series{Player: player, Config: &config.Config{}, Optional: ^NoShortcuts}
		s.Begin()
		failed, err := s.Confirm(t.Context(), &c.failure)
		got := checker.Pass
		if failed != nil {
			got = failed.Report.Verdict
		} else if len(s.pass().Doubts) > 0 {
			got = partial
		}
		if err != nil || got != c.want || player.forbidden != c.forbidden {
			t.Errorf("%s: %s without %q, %v; want %s without %q", name, got, player.forbidden, err, c.want, c.forbidden)
		}
	}
}
