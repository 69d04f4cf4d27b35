package relaytest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// reusableLane is a namespace that serves one plan after the other, because a new database takes many times as long as a reset.
type reusableLane struct {
	*rig.Lane
	reset func(context.Context) error // nil: it serves once
}

// takeLane returns a new lane for a run without shortcuts. Any other run gets a used one, if that is free.
func (s *suite) takeLane(ctx context.Context, allowed playscenes.Shortcuts) (l reusableLane, err error) {
	if allowed == playscenes.NoShortcuts {
		l.Lane, err = s.OpenLane(ctx)
		return l, err
	}
	select {
	case l = <-s.spare:
		return l, nil
	default:
	}
	l.Lane, err = s.OpenLane(ctx)
	if err != nil || len(s.Data) != 1 { // reset covers one database
		return l, err
	}
	if saveForReuse := s.Data[0].Reusable; saveForReuse != nil {
		l.reset = saveForReuse(ctx, l.Namespace)
	}
	return l, nil
}

// giveBack resets a lane and keeps it for the next plan. It closes a lane that cannot be reset, or that is not needed.
func (s *suite) giveBack(ctx context.Context, l reusableLane) error {
	if l.reset == nil || timeout.Call(ctx, l.reset) != nil {
		return l.Close()
	}
	select {
	case s.spare <- l:
		return nil
	default:
		return l.Close()
	}
}
