package playscenes

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/model"
)

// First plays the scene in which nothing goes wrong, and returns its outcome if it fails. It also finds code that uses the kit in a
// wrong way.
func (s *Series) First(ctx context.Context, undisturbed Scene) (*Outcome, error) {
	o, err := s.PlayAlone(ctx, undisturbed, NoShortcuts)
	if err != nil {
		return nil, err
	}
	if o.Misuse != nil {
		return nil, fmt.Errorf("scenarios: %s: %w", s.Name, o.Misuse)
	}
	if !o.Violated() {
		if s.Config.Shard.IsFirst() { // every shard plays this scene, and it counts once
			s.Add(o)
		}
		return nil, nil
	}

	if err := s.checkCalled(ctx, o); err != nil {
		return nil, err
	}
	if o, err = s.withPatience(ctx, o); err != nil {
		return nil, err
	}
	if o, err = s.reproduceLossByCrash(ctx, o); err != nil {
		return nil, err
	}
	s.Add(o)
	return o, nil
}

// checkCalled returns an error if the code under test never calls the kit. Its effects may then happen, but the kit cannot count
// them. Code that takes a new message for a duplicate calls the kit only when a message comes again, so a few more scenes run.
func (s *Series) checkCalled(ctx context.Context, lost *Outcome) error {
	if model.Harm(lost.Report.Reasons[0].Wrong) != model.Lost || s.Called.Load() {
		return nil
	}
	for _, scene := range s.Scenes()[0] {
		_, err := s.PlayAlone(ctx, scene, NoShortcuts) // alone, because the player still learns from the first scene
		if err != nil || s.Called.Load() {
			return err
		}
	}
	return fmt.Errorf("scenarios: %s: the test never called m.ApplyTx or m.Apply, so the kit cannot see your work; "+
		"watch your data with Database.Watch, or call one of them in its place. "+
		"If the call is there, your code never reached it: it took each message for a duplicate, swallowed an error, "+
		"or returned before the work was done", s.Name)
}
