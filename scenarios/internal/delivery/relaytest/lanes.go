package relaytest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// spareLane serves one plan after the other, because a new database takes many times as long as a reset.
type spareLane struct {
	*rig.Lane
	reset func(context.Context) error // nil: it serves once
}

func (s *suite) takeLane(ctx context.Context, allowed playscenes.Shortcuts) (l spareLane, err error) {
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
	if err == nil && len(s.Data) == 1 && s.Data[0].Reusable != nil {
		l.reset = s.Data[0].Reusable(ctx, l.Namespace)
	}
	return l, err
}

// giveBack resets a lane and keeps it for the next plan. It closes a lane that cannot be reset, or that is not needed.
func (s *suite) giveBack(ctx context.Context, l spareLane) error {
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
