package playscenes

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
)

// Each run of the player passes through this file.

// PlayAlone is [Player.PlayAlone], with the further runs that its outcome needs. The outcome is doubtful only if no try was in time.
func (s *Series) PlayAlone(ctx context.Context, scene Scene, allowed Shortcuts) (o *Outcome, err error) {
	_, err = s.Repeater.Repeat(ctx, func() (intime.Try, error) {
		if o != nil {
			s.keepWithdrawn(o)
		}
		o, err = s.playOnce(ctx, scene, allowed)
		return intime.Try{IsLate: err == nil && o.Doubtful}, err
	})
	return o, err
}

func (s *Series) playOnce(ctx context.Context, scene Scene, allowed Shortcuts) (o *Outcome, err error) {
	if allowed == NoShortcuts {
		o, err = s.playFaithfully(ctx, scene)
	} else {
		o, err = s.Player.PlayAlone(ctx, scene, allowed)
	}
	if err != nil {
		return nil, err
	}
	if !o.needsNumbers() {
		return o, s.lookAgainAt(ctx, o)
	}
	o, err = s.playOnce(ctx, scene.With(o.ByNumber), allowed)
	if err == nil {
		o.MissedRequest = true
	}
	return o, err
}

// playFaithfully notes the lines of code, because such a run confirms a violation, and the failure shows it.
func (s *Series) playFaithfully(ctx context.Context, scene Scene) (*Outcome, error) {
	o, err := s.Player.PlayAlone(callsite.Record(ctx), scene, NoShortcuts)
	if err == nil {
		o.hasAskedForLines = true
	}
	return o, err
}

// Play is [Series.PlayAlone] for plans side by side.
func (s *Series) Play(ctx context.Context, scenes []Scene) ([]Outcome, error) {
	scenes = slices.Clone(scenes)
	for i := range scenes {
		scenes[i].FillsTable = s.isGoingOn
	}
	outcomes, err := s.Player.Play(ctx, scenes)
	for i := 0; i < len(outcomes) && err == nil; i++ {
		o := &outcomes[i]
		if !o.needsNumbers() {
			err = s.lookAgainAt(ctx, o)
			continue
		}
		var again []Outcome
		again, err = s.Play(ctx, []Scene{o.Scene.With(o.ByNumber)})
		copy(outcomes[i:], again)
	}
	return outcomes, err
}

// lookAgainAt takes a violation back if it is known already, or if a crashed server has caused it.
func (s *Series) lookAgainAt(ctx context.Context, o *Outcome) error {
	s.hideIfKnown(o)
	return s.controlCrash(ctx, o)
}

// needsNumbers reports whether the plan names a request that the code has not sent. It then runs again, and aims at the
// request's number.
func (o *Outcome) needsNumbers() bool {
	return o.ByNumber != nil && !o.Violated() && len(o.Report.Withdrawn) == 0
}

// play is [Series.Play], unless plans have to run one at a time.
func (s *Series) play(ctx context.Context, scenes []Scene, onWait OnWait) (outcomes []Outcome, err error) {
	scenes = slices.Clone(scenes)
	for i := range scenes {
		scenes[i].OnWait = onWait
	}
	size := max(len(scenes), 1)
	if s.runsOneAtATime() {
		size = 1
	}
	for group := range slices.Chunk(scenes, size) {
		played, err := s.Play(ctx, group)
		for i := range played {
			played[i].Scene.OnWait = WaitsInPlace
			played[i].Shortcuts &^= Parallel.If(s.runsOneAtATime())
		}
		outcomes = append(outcomes, played...)
		if err != nil {
			return outcomes, err
		}
	}
	return outcomes, nil
}
