package jobs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// A consumer group of a Redis stream keeps each entry until it is acknowledged. A group that acknowledges a clean job at once owes
// that to each finished job. Any other group may collect a batch first.

// largestBatch is how many entries a group may keep open.
const largestBatch = 128

// streamGroups is what clean jobs have shown.
type streamGroups struct {
	acksLate  map[string]bool // by stream and group
	areJudged bool            // the kit knows how to end the lease of an entry
}

// unacknowledged leaves out a server that the kit cannot read, because it cannot age the entries there either.
func (t *Tracker) unacknowledged(ctx context.Context) map[string][]int {
	all := map[string][]int{}
	for _, server := range t.profile.rig.Harness.Data {
		if server.Unacknowledged == nil {
			continue
		}
		if pending, err := server.Unacknowledged(ctx, t.run.Lane.Namespace); err == nil {
			maps.Copy(all, pending)
		}
	}
	return all
}

// learnAcks is called a while after a clean job.
func (t *Tracker) learnAcks(ctx context.Context) {
	acksLate := t.profile.groups.acksLate
	for group, pending := range t.unacknowledged(ctx) {
		acksLate[group] = acksLate[group] || len(pending) > 0
	}
}

func (p *Profile) judgesAcks() bool {
	return len(p.groups.acksLate) > 0 && p.groups.areJudged && p.ages()
}

func (p *Profile) hasLateAcks() bool {
	return slices.Contains(slices.Collect(maps.Values(p.groups.acksLate)), true)
}

func (p *Profile) scenesOfAcks() []playscenes.Scene {
	if !p.judgesAcks() {
		return nil
	}
	title, duplicates := "a duplicate was added to the stream", 1
	if p.hasLateAcks() {
		duplicates = largestBatch + 1
		title = fmt.Sprintf("%d duplicates were added to the stream", duplicates)
	}
	steps := p.test.Story("") + strings.Repeat("; w1 deliver k1", duplicates) + "; w1 deliver k2"
	return []playscenes.Scene{playscenes.ForHandler(title, steps).Showing(playscenes.Of(1, model.Acknowledged).Times(2)...)}
}

// owedAcks names a group that keeps entries which it should have acknowledged. It is empty if there is none.
func (t *Tracker) owedAcks(ctx context.Context) string {
	all := t.unacknowledged(ctx)
	for _, group := range slices.Sorted(maps.Keys(all)) {
		pending := all[group]
		if !t.run.Plan.IsFaultless() { // a fault may have taken the first delivery, and the test may accept that no second one comes
			pending = slices.DeleteFunc(pending, func(deliveries int) bool { return deliveries < 2 })
		}
		allowed := 0
		if isLate, isKnown := t.profile.groups.acksLate[group]; isLate || !isKnown {
			allowed = largestBatch
		}
		if len(pending) > allowed {
			return fmt.Sprintf("XPENDING %s still counted %d", group, len(all[group]))
		}
	}
	return ""
}

// AwaitAcks is for a plan whose jobs are done. It logs the entries that stay pending. If it has waited, a job may have run again.
func (t *Tracker) AwaitAcks(ctx context.Context) (hasWaited bool, err error) {
	if !t.profile.judgesAcks() || !t.areDone {
		return false, nil
	}
	var owed string
	w := &wait{Tracker: t, began: time.Now(), hasFault: true}
	w.look = func() (Progress, error) {
		owed = t.owedAcks(ctx)
		return DoneIf(owed == ""), nil
	}
	w.lookAfter(nil)
	if w.progress == Done {
		return false, nil
	}
	w.poll(ctx, 2*batchedMarkDelay, false)
	if !w.isLate() {
		return true, w.err
	}

	// A worker that finds a duplicate busy may leave it pending, until a sweeper claims it.
	w.endLeases(ctx)
	limit := w.waitInRealTime(ctx)
	if w.isLate() {
		t.execution.LogForAll(model.JobOverdue, t.tellWait(limit))
		t.execution.LogForAll(model.Unacknowledged, owed+" after "+t.tellWait(limit))
	}
	return true, w.err
}
