package playscenes

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// The judge excuses a second effect after the end of a lease. If the lease has ended only because the machine was slow, the
// scene has proved nothing: it is doubtful.

// playDoubtful plays each doubtful scene alone, until the machine is fast enough for it. It returns the first scene that
// fails then, or whose doubt remains.
func (s *Series) playDoubtful(ctx context.Context, outcomes []Outcome) (*Outcome, error) {
	for i := range outcomes {
		if !outcomes[i].Doubtful {
			continue
		}
		failure, err := s.clearDoubt(ctx, outcomes[i].Scene)
		if failure != nil || err != nil {
			return failure, err
		}
	}
	return nil, nil
}

func (s *Series) clearDoubt(ctx context.Context, scene Scene) (failure *Outcome, err error) {
	o, err := s.PlayAlone(ctx, scene, NoShortcuts)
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
	if o.Doubtful {
		return o.neverInTime(), nil
	}
	return nil, nil
}

const lateSchedules = "some interleavings took longer than the lease in each try, so a second effect in them proves nothing"

// settleDoubt plays a doubtful schedule again. If no try is in time, only a test that demands a complete pass ends.
func (s *Series) settleDoubt(ctx context.Context, o *Outcome) (*Outcome, error) {
	if !o.Doubtful || slices.Contains(s.report.Doubts, lateSchedules) {
		return nil, nil
	}
	failure, err := s.clearDoubt(ctx, o.Scene)
	staysDoubtful := failure != nil && failure.Doubtful
	if staysDoubtful && !s.Config.Complete {
		s.doubt(note.BusyMachine, lateSchedules)
		return nil, nil
	}
	return failure, err
}

func (o *Outcome) neverInTime() *Outcome {
	return o.inconclusive(fmt.Sprintf("When %s, the effect happened twice, but the work took longer than the lease of %v, "+
		"so the kit cannot tell a takeover from a missing claim. "+
		"Give the claims a lease of three times the work and tell the kit with scenarios.HandlerLease, "+
		"or run the test while the machine is less busy", o.Scene.Title, o.Log.Lease))
}
