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

// mayNeedLonger is the limit of each verdict that rests on the recovery time.
const mayNeedLonger = "A longer back-off or lease looks the same; scenarios.RecoversWithin makes the kit wait for it."

// handledBy returns a function for the greatest offset of a partition that a consumer had begun to handle by some time;
// -1: none.
func (j *loopJudge) handledBy() func(worker, partition int, at time.Duration) int64 {
	type reader struct{ worker, partition int }
	type read struct {
		at     time.Duration
		offset int64
	}
	all := map[reader][]read{}
	for _, m := range j.messages {
		if place, _ := m.first(model.Published); m.count(model.Published) == 1 {
			for _, d := range m.deliveries {
				by := reader{d.worker, place.Partition}
				all[by] = append(all[by], read{d.begun, place.Offset})
			}
		}
	}
	for _, reads := range all {
		slices.SortFunc(reads, func(a, b read) int { return cmp.Compare(a.at, b.at) })
		for i := 1; i < len(reads); i++ {
			reads[i].offset = max(reads[i].offset, reads[i-1].offset)
		}
	}
	return func(worker, partition int, at time.Duration) int64 {
		reads := all[reader{worker, partition}]
		if n := sort.Search(len(reads), func(i int) bool { return reads[i].at > at }); n > 0 {
			return reads[n-1].offset
		}
		return -1
	}
}

// adviseOnStop is for a message that came again after an orderly stop.
func (j *loopJudge) adviseOnStop(m *message) advice {
	const remedyStop = "Before the loop returns, finish the message in hand, and %s with a context that outlives the stop, such as context.WithoutCancel."
	if j.acks {
		return remedy(fmt.Sprintf(remedyStop, j.commitOffset))
	}
	place, _ := m.first(model.Published)
	stop := slices.IndexFunc(j.log.Events, func(e model.DeliveryEvent) bool { return e.What == model.LoopReturned && e.At >= m.effects[0].at })
	if stop < 0 {
		return advice{}
	}
	returned, handledBy := j.log.Events[stop], j.handledBy()
	committed, lags := int64(-1), map[int64]int{} // how many commits were so far behind
	for i, e := range j.log.Events {
		if e.What != model.OffsetCommitted || i > 0 && j.log.Events[i-1].What == e.What && j.log.Events[i-1].Offset == e.Offset {
			continue
		}
		if lags[handledBy(e.Worker, e.Partition, e.At)-e.Offset]++; e.Partition == place.Partition && i < stop {
			committed = e.Offset
		}
	}
	facts := shows("The loop had handled offset %d when it returned, and no commit had passed a message.", handledBy(returned.Worker, place.Partition, returned.At))
	if committed >= 0 {
		facts = shows("The loop had handled offset %d when it returned, and its last commit made the group resume at offset %d.", handledBy(returned.Worker, place.Partition, returned.At), committed+1)
	}
	switch {
	case len(lags) == 1 && lags[1] > 1:
		return facts.and("Each commit that passed a message named the offset that the loop had just handled.").so("Commit the offset of the next message: the handled one plus one.")
	case lags[0] > 0:
		return facts.so(fmt.Sprintf(remedyStop, j.commitOffset))
	}
	return facts
}

// wasCutShort reports whether the work on a message was still to come after a commit had passed it.
func (m *message) wasCutShort(l *model.DeliveryLog, commit model.DeliveryEvent) bool {
	return slices.ContainsFunc(l.Events, func(e model.DeliveryEvent) bool {
		isWork := e.What == model.Delivered || e.What == model.Statement || e.What == model.StandsBefore || e.What == model.Continues || e.What == model.EffectFails
		isEnd := (e.What == model.WorkerCrashed || e.What == model.ContextEnded) && e.Detail != model.EndOfTest
		return e.Worker == commit.Worker && (e.At >= commit.At && (e.Message == m.number && isWork || isEnd))
	}) || slices.ContainsFunc(m.inOrder(), func(d *delivery) bool {
		held, isHeld := d.last(model.StandsBefore, model.LateRequest, model.Continues)
		return isHeld && held.What != model.Continues && held.At <= commit.At
	})
}

// isLastAct reports whether a consumer returned after a commit without handling another message.
func (j *loopJudge) isLastAct(commit model.DeliveryEvent) bool {
	for _, e := range j.log.Events[max(0, slices.Index(j.log.Events, commit)):] {
		if e.Worker == commit.Worker && (e.What == model.Delivered || e.What.OfWorker()) {
			return e.What == model.LoopReturned && e.Detail != model.EndOfTest
		}
	}
	return false
}

// adviseOnCommit says why a commit or an ack has passed a message without its effect.
func (j *loopJudge) adviseOnCommit(m *message, commit model.DeliveryEvent, isOwn bool) advice {
	switch now := m.progressAt(commit); {
	case now == hadFail && j.acks && commit.Detail == "": // the log does not show a redelivery that the loop skips
		return remedy("Acknowledge a message only after an attempt has succeeded, also a redelivered one. " + j.AfterFailure)
	case now == hadFail && !j.acks && j.isLastAct(commit):
		return shows("The loop made that commit after the failure, and then returned.").so("Commit only the messages that have succeeded, also when the loop returns.")
	case now == hadFail:
		return remedy(j.AfterFailure)
	case now == written:
		return shows("The effect was written, but its transaction had not committed.").so("Commit the transaction first. If it fails, all of its messages have to be handled again.")
	case now == atWork && m.cameAgain(commit.At) && !m.wasCutShort(j.log, commit):
		all := slices.DeleteFunc(m.trails(), func(t trail) bool { return t.begun > commit.At })
		return m.adviseOnSkip(all, all[len(all)-1])
	case now == unread && j.log.Has(model.CommittedEarly):
		return remedy(j.TooHigh)
	case m.wasCutShort(j.log, commit) && (isOwn || now == unread):
		return remedy(j.TooEarly)
	case m.wasCutShort(j.log, commit):
		return remedy(j.WithLater)
	case now == unread || len(m.deliveries) == 0:
		return shows("The log has no request and no call of the kit for this message.")
	}
	all := m.trails()
	return adviseOnRetry(all[len(all)-1])
}

// adviseOnRace is for different messages that two consumers handled at once.
func (j *loopJudge) adviseOnRace(numbers map[int]bool) advice {
	var all []trail
	for _, number := range slices.Sorted(maps.Keys(numbers)) {
		all = append(all, j.messages[number-1].trails()...)
	}
	return adviseOnTwoMessages(all...)
}
