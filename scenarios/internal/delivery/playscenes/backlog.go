package playscenes

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The small backlog fills a batch of 10 twice, and is for slow code and short failures. The large one does so for a batch of 100.
const (
	SmallBacklog = 25
	LargeBacklog = 250
)

// Backlogger is a [Player] whose code may work in batches.
type Backlogger interface {
	// LastScenes has the backlogs, and other scenes that right code may be too slow for. A complete pass needs none of them.
	LastScenes() []Scene
}

// Backlog returns the steps that hand so many messages over.
func Backlog(verb model.Kind, messages int) string {
	var steps []string
	for k := range messages {
		steps = append(steps, fmt.Sprintf("%s k%d", verb, k+1))
	}
	return strings.Join(steps, "; ")
}

// IsBacklog reports whether a plan has more messages than any other scene or random plan.
func IsBacklog(p *plan.Plan) bool { return len(p.Keys) >= SmallBacklog }

// IsOverdue reports whether the time for a backlog is over. The player then ends the plan with [ErrLeftOut] at the code's next progress,
// so code that is stuck still gets its verdict.
func (s Scene) IsOverdue() bool { return !s.DrainsUntil.IsZero() && time.Now().After(s.DrainsUntil) }

func lastScenesOf(player Player) []Scene {
	if b, hasBacklog := player.(Backlogger); hasBacklog {
		return b.LastScenes()
	}
	return nil
}

// playLastScenes comes after all other plans, because a backlog leaves much data behind.
func (s *Series) playLastScenes(ctx context.Context) (*Outcome, error) {
	scenes := s.chosen(lastScenesOf(s.Player))
	if len(scenes) == 0 || !s.Config.HasTier(plan.Handwritten) {
		return nil, nil
	}
	activity.Of(ctx).EnterScenes("playing a backlog", len(scenes))
	for i := range scenes {
		if IsBacklog(scenes[i].Plan) {
			scenes[i].DrainsUntil = time.Now().Add(s.Config.Work().Budget)
		}
	}
	outcomes, err := s.play(ctx, scenes, WaitsInPlace)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	whyLeftOut := "it did not drain within the Budget, or within the broker's limits"
	if err != nil { // the queue or the tables of a test need not have room for a backlog
		whyLeftOut = err.Error()
	}
	var ended []Outcome
	for _, o := range outcomes {
		o.Scene.DrainsUntil = time.Time{} // the run that confirms a violation takes its time
		if o.isLeftOut() {
			s.report.Gaps = append(s.report.Gaps, fmt.Sprintf("the scene %q, because %s", o.Scene.Title, whyLeftOut))
		} else {
			ended = append(ended, o)
		}
	}
	s.report.Gaps = append(s.report.Gaps, "a full batch if it holds more messages than the backlog; let a batch hold at most 10 in the test")
	return s.firstConfirmed(ctx, ended)
}
