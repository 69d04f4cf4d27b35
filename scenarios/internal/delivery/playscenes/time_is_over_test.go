package playscenes

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// outOfTime is a player whose test has no time left.
type outOfTime struct{ Player }

func (outOfTime) PlayAlone(ctx context.Context, _ Scene, _ Shortcuts) (*Outcome, error) {
	return nil, ctx.Err()
}

// The time of a test may end before a violation could happen again. A lost effect counts all the same. A message that did not
// end in time does not.
func TestLostEffectCountsWhenTimeIsOver(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for id, counts := range map[model.InvariantID]bool{model.NoLostEffect: true, model.EveryMessageEnds: false} {
		s := &Series{Player: outOfTime{}, Config: &config.Config{}}
		s.Begin()
		found := []Outcome{{Log: &deliverylog.Log{}, Report: checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{{Invariant: id}}}}}
		failed, err := s.firstConfirmed(ctx, found)
		if (failed != nil) != counts || (err == nil) != counts {
			t.Errorf("%s: counts %v, %v, want %v", id, failed != nil, err, counts)
		}
	}
}
