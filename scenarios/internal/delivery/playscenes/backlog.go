package playscenes

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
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
	s.report.Gaps = append(s.report.Gaps, gapOfBatches(ended))
	return s.firstConfirmed(ctx, ended)
}

// gapOfBatches names a size in any case, because a timer may have ended the batches that the kit has seen.
func gapOfBatches(outcomes []Outcome) string {
	largest := 0
	for _, o := range outcomes {
		if IsBacklog(o.Scene.Plan) {
			largest = max(largest, batchSize(o))
		}
	}
	if largest == 0 {
		return "a full batch, because no batch was seen to fill; if your code has batches, let them hold at most 10 in the test"
	}
	return fmt.Sprintf("a full batch if it holds more than %d messages, because the backlog went in parts of that size", largest)
}

var rowsOfReply = regexp.MustCompile(` → (?:INSERT 0 |UPDATE |DELETE |COPY |OK, )?(\d+)(?:$| rows)`)

// batchSize returns the size of the equal parts into which statements or commits have cut a backlog, or zero.
func batchSize(o Outcome) (size int) {
	type part struct {
		request string // empty: a commit
		size    int
	}
	parts := map[part]int{}
	committedWith := map[int64]int{} // messages, by the commit's offset
	for _, e := range o.Log.Events {
		if e.What == deliverylog.OffsetCommitted || e.What == deliverylog.UnseenCommit {
			committedWith[e.Offset]++
		} else if match := rowsOfReply.FindStringSubmatch(e.Detail); match != nil {
			rows, _ := strconv.Atoi(match[1])
			parts[part{e.Detail, rows}]++
		}
	}
	for _, messages := range committedWith {
		parts[part{size: messages}]++
	}
	backlog := len(o.Scene.Plan.Keys)
	for p, times := range parts {
		isOfEachMessage := times >= backlog
		isRepeated := times > 1 || o.Log.OfRelay() // that log has a relay's request only once
		isPart := 1 < p.size && p.size < backlog
		if isPart && isRepeated && !isOfEachMessage {
			size = max(size, p.size)
		}
	}
	return size
}
