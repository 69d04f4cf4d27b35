package jobs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// A consumer group of a Redis stream keeps each entry until it is acknowledged. A group that acknowledges a clean job at once owes
// that to each finished job. Any other group may collect a batch of any size first, so only a later acknowledgement shows that it has
// skipped an entry.

// largestBatch is how many entries in a row one consumer may keep open, while another one acknowledges a later entry.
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
	for group, entries := range t.unacknowledged(ctx) {
		acksLate[group] = acksLate[group] || countPending(entries) > 0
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
	return []playscenes.Scene{playscenes.ForHandler(title, steps).Showing(playscenes.Of(1, deliverylog.Acknowledged).Times(2)...)}
}

// owedAcks names a group that keeps entries which it should have acknowledged. It is empty if there is none.
func (t *Tracker) owedAcks(ctx context.Context) string {
	all := t.unacknowledged(ctx)
	for _, group := range slices.Sorted(maps.Keys(all)) {
		entries := slices.Clone(all[group])
		if !t.run.Plan.IsFaultless() { // a fault may have taken the first delivery, and the test may accept that no second one comes
			entries = slices.DeleteFunc(entries, func(deliveries int) bool { return deliveries == 1 })
		}
		owes := countPending(entries) > 0
		if isLate, isKnown := t.profile.groups.acksLate[group]; isLate || !isKnown {
			owes = mostSkipped(entries) > largestBatch || t.acksOnlyInVain(all)
		}
		if owes {
			return fmt.Sprintf("XPENDING %s still counted %d", group, countPending(all[group]))
		}
	}
	return ""
}

// noteAck notes an XACK that has acknowledged nothing. Redis answers so for an unknown group or id. The caller holds the mutex.
func (t *Tracker) noteAck(at *instance.Stop) {
	if statement.Kind(at.Request) != "XACK" || at.Reply.Broken != "" {
		return
	}
	if at.Reply.Summary == "0" || at.Reply.Failed {
		t.hasAckedInVain = true
	}
}

// acksOnlyInVain reports whether the workers have tried to acknowledge, and each entry that they have read is still pending.
func (t *Tracker) acksOnlyInVain(groups map[string][]int) bool {
	read := slices.Concat(slices.Collect(maps.Values(groups))...)
	hasAckedInVain := rig.Locked(&t.profile.mu, func() bool { return t.hasAckedInVain })
	return hasAckedInVain && len(read) > 0 && countPending(read) == len(read)
}

func countPending(entries []int) (pending int) {
	for _, deliveries := range entries {
		if deliveries > 0 {
			pending++
		}
	}
	return pending
}

// mostSkipped returns the longest row of pending entries that an acknowledged one follows.
func mostSkipped(entries []int) (most int) {
	inRow := 0
	for _, deliveries := range entries {
		if deliveries > 0 {
			inRow++
			continue
		}
		most = max(most, inRow)
		inRow = 0
	}
	return most
}

// awaitBatch gives a timer the time to acknowledge a large batch.
func (t *Tracker) awaitBatch(ctx context.Context) {
	isLarge := func(entries []int) bool { return countPending(entries) > largestBatch }
	w := &wait{Tracker: t, began: time.Now(), hasFault: true}
	w.look = func() (Progress, error) {
		groups := slices.Collect(maps.Values(t.unacknowledged(ctx)))
		return DoneIf(!slices.ContainsFunc(groups, isLarge)), nil
	}
	w.lookAfter(nil)
	if w.progress != Done {
		w.poll(ctx, 2*batchedMarkDelay, false)
	}
}

// AwaitAcks is for a plan whose jobs are done. It logs the entries that stay pending. If it has waited, a job may have run again.
func (t *Tracker) AwaitAcks(ctx context.Context) (hasWaited bool, err error) {
	if !t.profile.judgesAcks() || !t.areDone {
		return false, nil
	}
	if t.profile.hasLateAcks() {
		t.awaitBatch(ctx)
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
		t.execution.LogForAll(deliverylog.JobOverdue, t.tellWait(limit))
		t.execution.LogForAll(deliverylog.Unacknowledged, owed+" after "+t.tellWait(limit))
	}
	return true, w.err
}
