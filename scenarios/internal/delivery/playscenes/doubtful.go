package playscenes

import (
	"context"
	"fmt"
	"time"
)

// The judge excuses a second effect after the end of a lease. If the lease has ended only because the machine was slow, the
// scene has proved nothing: it is doubtful.

// A doubtful scene runs again at least twice, and more often while the budget lasts.
const (
	leastTries = 2
	mostTries  = 5
)

// playDoubtful plays each doubtful scene alone, until the machine is fast enough for it. It returns the first scene that
// fails then, or whose doubt remains.
func (s *Series) playDoubtful(ctx context.Context, outcomes []Outcome) (*Outcome, error) {
	deadline := time.Now().Add(s.Config.Budget)
	for i := range outcomes {
		if failure, err := s.clearDoubt(ctx, &outcomes[i], deadline); failure != nil || err != nil {
			return failure, err
		}
	}
	return nil, nil
}

func (s *Series) clearDoubt(ctx context.Context, o *Outcome, deadline time.Time) (failure *Outcome, err error) {
	for try := 0; o.Doubtful && try < mostTries; try++ {
		if try >= leastTries && !time.Now().Before(deadline) {
			break
		}
		o, err = s.PlayAlone(ctx, o.Scene, NoShortcuts)
		switch {
		case err != nil:
			return nil, err
		case o.IsProof():
			o.runsAlone = 1
			return o, nil
		case o.Violated():
			return s.Confirm(ctx, o)
		}
		s.keepWithdrawn(o)
		s.recordScene(o)
	}
	if !o.Doubtful {
		return nil, nil
	}
	return o.inconclusive(fmt.Sprintf("When %s, the effect happened twice, but the work took longer than the lease of %v, "+
		"so the kit cannot tell a takeover from a missing claim. "+
		"Give the claims a lease of three times the work and tell the kit with scenarios.HandlerLease, "+
		"or run the test while the machine is less busy", o.Scene.Title, o.Log.Lease)), nil
}
