package checker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file compares what a consume loop has committed with what it had handled.

// recoveryTimeCaveat is added to each verdict that rests on the recovery time.
const recoveryTimeCaveat = "A longer back-off or lease looks the same; scenarios.RecoversWithin makes the kit wait for it."

// handledBy returns a lookup of the highest offset in a partition that a consumer had begun to handle by some time. The lookup
// returns -1 if there is none.
func (j *loopJudge) handledBy() func(worker, partition int, at time.Duration) int64 {
	type reader struct{ worker, partition int }
	type read struct {
		at     time.Duration
		offset int64
	}
	byReader := map[reader][]read{}
	for _, m := range j.messages {
		if m.count(model.Published) != 1 {
			continue // the log does not show which copy a delivery has read
		}
		place, _ := m.first(model.Published)
		for _, d := range m.deliveries {
			by := reader{d.worker, place.Partition}
			byReader[by] = append(byReader[by], read{d.begun, place.Offset})
		}
	}
	for _, reads := range byReader {
		slices.SortFunc(reads, func(a, b read) int { return cmp.Compare(a.at, b.at) })
		for i := 1; i < len(reads); i++ {
			reads[i].offset = max(reads[i].offset, reads[i-1].offset)
		}
	}
	return func(worker, partition int, at time.Duration) int64 {
		reads := byReader[reader{worker, partition}]
		n := sort.Search(len(reads), func(i int) bool { return reads[i].at > at })
		if n == 0 {
			return -1
		}
		return reads[n-1].offset
	}
}

// adviseOnStop is for a message that came again after an orderly stop.
func (j *loopJudge) adviseOnStop(m *message) advice {
	const remedyStop = "Before the loop returns, finish the message in hand, " +
		"and %s with a context that outlives the stop, such as context.WithoutCancel."
	if j.acks {
		return remedy(fmt.Sprintf(remedyStop, j.commitOffset))
	}
	events := j.log.Events
	place, _ := m.first(model.Published)
	stop := slices.IndexFunc(events, func(e model.DeliveryEvent) bool { return e.What == model.LoopReturned && e.At >= m.effects[0].at })
	if stop < 0 {
		return advice{}
	}

	handledBy := j.handledBy()
	committed := int64(-1)
	commitsByLag := map[int64]int{} // the lag is the handled offset minus the committed one
	for i, e := range events {
		if e.What != model.OffsetCommitted {
			continue
		}
		if i > 0 && events[i-1].What == e.What && events[i-1].Offset == e.Offset {
			continue // the log has one commit once for each message that it passes
		}
		lag := handledBy(e.Worker, e.Partition, e.At) - e.Offset
		commitsByLag[lag]++
		if e.Partition == place.Partition && i < stop {
			committed = e.Offset
		}
	}

	handled := handledBy(events[stop].Worker, place.Partition, events[stop].At)
	facts := shows("The loop had handled offset %d when it returned, and no commit had passed a message.", handled)
	if committed >= 0 {
		facts = shows("The loop had handled offset %d when it returned, and its last commit made the group resume at offset %d.",
			handled, committed+1)
	}
	switch {
	case len(commitsByLag) == 1 && commitsByLag[1] > 1:
		return facts.and("Each commit that passed a message named the offset that the loop had just handled.").
			so("Commit the offset of the next message: the handled one plus one.")
	case commitsByLag[0] > 0:
		return facts.so(fmt.Sprintf(remedyStop, j.commitOffset))
	}
	return facts
}

// wasCutShort reports whether the work on a message was still to come after a commit had passed it.
func (m *message) wasCutShort(l *model.DeliveryLog, commit model.DeliveryEvent) bool {
	for _, e := range l.Events {
		if e.Worker != commit.Worker || e.At < commit.At {
			continue
		}
		isWork := isOneOf(e.What, model.Delivered, model.Statement, model.StandsBefore, model.Continues, model.EffectFails)
		isEnd := isOneOf(e.What, model.WorkerCrashed, model.ContextEnded) && e.Detail != model.EndOfTest
		if (isWork && e.Message == m.number) || isEnd {
			return true
		}
	}
	isStillPaused := func(d *delivery) bool {
		pause, found := d.last(model.StandsBefore, model.LateRequest, model.Continues)
		return found && pause.What != model.Continues && pause.At <= commit.At
	}
	return slices.ContainsFunc(m.inOrder(), isStillPaused)
}

// returnsAfter reports whether a consumer returned after a commit without handling another message.
func (j *loopJudge) returnsAfter(commit model.DeliveryEvent) bool {
	from := max(0, slices.Index(j.log.Events, commit))
	for _, e := range j.log.Events[from:] {
		if e.Worker == commit.Worker && (e.What == model.Delivered || e.What.OfWorker()) {
			return e.What == model.LoopReturned && e.Detail != model.EndOfTest
		}
	}
	return false
}

// adviseOnCommit says why a commit or an ack has passed a message without its effect.
func (j *loopJudge) adviseOnCommit(m *message, commit model.DeliveryEvent, isOwn bool) advice {
	now := m.progressAt(commit)
	switch {
	case now == hadFail && j.acks && commit.Detail == "": // the log does not show a redelivery that the loop skips
		return remedy("Acknowledge a message only after an attempt has succeeded, also a redelivered one. " + j.AfterFailure)
	case now == hadFail && !j.acks && j.returnsAfter(commit):
		return shows("The loop made that commit after the failure, and then returned.").
			so("Commit only the messages that have succeeded, also when the loop returns.")
	case now == hadFail:
		return remedy(j.AfterFailure)
	case now == written:
		return shows("The effect was written, but its transaction had not committed.").
			so("Commit the transaction first. If it fails, all of its messages have to be handled again.")
	case now == atWork && m.cameAgain(commit.At) && !m.wasCutShort(j.log, commit):
		before := slices.DeleteFunc(m.traces(), func(t trace) bool { return t.begun > commit.At })
		return m.adviseOnSkip(before, before[len(before)-1])
	case now == unread && j.log.Has(model.CommittedEarly):
		return remedy(j.TooHigh)
	case m.wasCutShort(j.log, commit) && (isOwn || now == unread):
		return remedy(j.TooEarly)
	case m.wasCutShort(j.log, commit):
		return remedy(j.WithLater)
	case now == unread || len(m.deliveries) == 0:
		return shows("The log has no request and no call of the kit for this message.")
	}
	traces := m.traces()
	return adviseOnRetry(traces[len(traces)-1])
}

// adviseOnRace is for different messages that two consumers handled at once.
func (j *loopJudge) adviseOnRace(numbers map[int]bool) advice {
	var traces []trace
	for _, number := range slices.Sorted(maps.Keys(numbers)) {
		traces = append(traces, j.messages[number-1].traces()...)
	}
	return adviseOnTwoMessages(traces...)
}
