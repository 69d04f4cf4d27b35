package advise

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file compares what a consume loop has committed with what it had handled.

// Loop is the log of a consume loop, with the words of its broker.
type Loop struct {
	tell.Terms
	messagelog.Loop
}

// NewLoop adds the words.
func NewLoop(loop messagelog.Loop) Loop { return Loop{tell.TermsOf(loop.Log), loop} }

// RecoveryTimeCaveat is added to each verdict that rests on the recovery time.
const RecoveryTimeCaveat = "A longer back-off or lease looks the same; scenarios.RecoversWithin makes the kit wait for it."

// handledBy returns a lookup of the highest offset in a partition that a consumer had begun to handle by some time. The lookup
// returns -1 if there is none.
func (j *Loop) handledBy() func(worker, partition int, at time.Duration) int64 {
	type reader struct{ worker, partition int }
	type read struct {
		at     time.Duration
		offset int64
	}
	byReader := map[reader][]read{}
	for _, m := range j.Messages {
		if m.Count(deliverylog.Published) != 1 {
			continue // the log does not show which copy a delivery has read
		}
		place, _ := m.First(deliverylog.Published)
		for _, d := range m.Deliveries {
			by := reader{d.Worker, place.Partition}
			byReader[by] = append(byReader[by], read{d.Begun, place.Offset})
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

// OnStop is for a message that came again after an orderly stop.
func (j *Loop) OnStop(m *messagelog.Message) Advice {
	const remedyStop = "Before the loop returns, finish the message in hand, " +
		"and %s with a context that outlives the stop, such as context.WithoutCancel."
	if j.Acks {
		return Remedy(fmt.Sprintf(remedyStop, j.CommitOffset))
	}
	events := j.Log.Events
	place, _ := m.First(deliverylog.Published)
	stop := slices.IndexFunc(events, func(e deliverylog.Event) bool { return e.What == deliverylog.LoopReturned && e.At >= m.Effects[0].At })
	if stop < 0 {
		return Advice{}
	}

	handledBy := j.handledBy()
	committed := int64(-1)
	commitsByLag := map[int64]int{} // the lag is the handled offset minus the committed one
	for i, e := range events {
		if e.What != deliverylog.OffsetCommitted {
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
	facts := Shows("The loop had handled offset %d when it returned, and no commit had passed a message.", handled)
	if committed >= 0 {
		facts = Shows("The loop had handled offset %d when it returned, and its last commit made the group resume at offset %d.",
			handled, committed+1)
	}
	switch {
	case len(commitsByLag) == 1 && commitsByLag[1] > 1:
		return facts.And("Each commit that passed a message named the offset that the loop had just handled.").
			So("Commit the offset of the next message: the handled one plus one.")
	case commitsByLag[0] > 0:
		return facts.So(fmt.Sprintf(remedyStop, j.CommitOffset))
	}
	return facts
}

// wasCutShort reports whether the work on a message was still to come after a commit had passed it.
func wasCutShort(m *messagelog.Message, l *deliverylog.Log, commit deliverylog.Event) bool {
	for _, e := range l.Events {
		if e.Worker != commit.Worker || e.At < commit.At {
			continue
		}
		isWork := isOneOf(e.What, deliverylog.Delivered, deliverylog.Statement, deliverylog.StandsBefore, deliverylog.Continues, deliverylog.EffectFails)
		isEnd := isOneOf(e.What, deliverylog.WorkerCrashed, deliverylog.ContextEnded) && e.Detail != deliverylog.EndOfTest
		if (isWork && e.Message == m.Number) || isEnd {
			return true
		}
	}
	isStillPaused := func(d *messagelog.Delivery) bool {
		pause, found := d.Last(deliverylog.StandsBefore, deliverylog.LateRequest, deliverylog.Continues)
		return found && pause.What != deliverylog.Continues && pause.At <= commit.At
	}
	return slices.ContainsFunc(m.InOrder(), isStillPaused)
}

// returnsAfter reports whether a consumer returned after a commit without handling another message.
func (j *Loop) returnsAfter(commit deliverylog.Event) bool {
	from := max(0, slices.Index(j.Log.Events, commit))
	for _, e := range j.Log.Events[from:] {
		if e.Worker == commit.Worker && (e.What == deliverylog.Delivered || e.What.OfWorker()) {
			return e.What == deliverylog.LoopReturned && e.Detail != deliverylog.EndOfTest
		}
	}
	return false
}

// wasAskedToEnd reports whether the context of a consumer had ended before its commit.
func (j *Loop) wasAskedToEnd(commit deliverylog.Event) (asked bool) {
	for _, e := range j.Log.Events {
		if e.Worker == commit.Worker && e.At <= commit.At && isOneOf(e.What, deliverylog.ContextEnded, deliverylog.LoopStarted) {
			asked = e.What == deliverylog.ContextEnded
		}
	}
	return asked
}

const remedyAtReturn = "Commit only the messages that have succeeded, also when the loop returns."

// adviseOnCommit says why a commit or an ack has passed a message without its effect.
func (j *Loop) adviseOnCommit(m *messagelog.Message, commit deliverylog.Event, isOwn bool) Advice {
	now := m.ProgressAt(commit)
	if found := j.OnUnfinished(m); found != (Advice{}) {
		return found
	}
	comesBeforeWork := isOwn || now == messagelog.Unread || j.commitsUnread(commit)
	switch {
	case now == messagelog.HadFail:
		return j.adviseOnCommitAfterFailure(commit)
	case now == messagelog.Written:
		return Shows("The effect was written, but its transaction had not committed.").
			So("Commit the transaction first. If it fails, all of its messages have to be handled again.")
	case now == messagelog.AtWork && m.CameAgain(commit.At) && !wasCutShort(m, j.Log, commit):
		before := slices.DeleteFunc(tracesOf(m), func(t trace) bool { return t.Begun > commit.At })
		return adviseOnSkip(m, before, before[len(before)-1])
	case now == messagelog.Unread && j.Log.Has(deliverylog.CommittedEarly):
		return Remedy(j.TooHigh)
	case wasCutShort(m, j.Log, commit) && comesBeforeWork:
		return Remedy(j.TooEarly)
	case wasCutShort(m, j.Log, commit):
		return Remedy(j.WithLater)
	case !j.Acks && j.wasAskedToEnd(commit) && !hasKeptWork(m):
		return Shows("The loop made that commit after its context had ended.").So(remedyAtReturn)
	case now == messagelog.Unread || len(m.Deliveries) == 0:
		return j.adviseOnUnread(m, commit)
	}
	traces := tracesOf(m)
	return adviseOnRetry(traces[len(traces)-1])
}

// adviseOnUnread is for a commit past a message that shows no work at all.
func (j *Loop) adviseOnUnread(m *messagelog.Message, commit deliverylog.Event) Advice {
	found := Shows("The loop has done no work for this message.")
	last := messagelog.LastWorkBefore(messagelog.Steps(j.Log), commit)
	isOfDuplicate := last.IsNoOpWrite() && !last.HasFailed() && last.Message > 0 && j.Messages[last.Message-1].CameAgain(commit.At)
	if len(m.Deliveries) > 0 || !isOfDuplicate {
		return found
	}
	return found.And("Right before that commit, " + last.QuotedRequest() + " had met a duplicate.").
		So("After a duplicate, go on with the rest of the batch.").At(last)
}

// commitsUnread reports whether a commit names a message that nobody had begun. No order of commits would mend that.
func (j *Loop) commitsUnread(commit deliverylog.Event) bool {
	named := j.messageAt(commit)
	return named != nil && named.ProgressAt(commit) == messagelog.Unread
}

// hasKeptWork reports whether a delivery has left something, such as a mark. The bug may then lie in the handler.
func hasKeptWork(m *messagelog.Message) bool {
	return slices.ContainsFunc(tracesOf(m), func(t trace) bool { return t.changedData() || t.madeEffect() })
}

func (j *Loop) adviseOnCommitAfterFailure(commit deliverylog.Event) Advice {
	switch {
	case j.Acks && commit.Detail == "": // the log does not show a redelivery that the loop skips
		return Remedy("Acknowledge a message only after an attempt has succeeded, also a redelivered one. " + j.AfterFailure)
	case !j.Acks && j.returnsAfter(commit):
		return Shows("The loop made that commit after the failure, and then returned.").So(remedyAtReturn)
	}
	return Remedy(j.AfterFailure)
}

// OnRace is for different messages that two consumers handled at once.
func (j *Loop) OnRace(numbers map[int]bool) Advice {
	var traces []trace
	for _, number := range slices.Sorted(maps.Keys(numbers)) {
		traces = append(traces, tracesOf(j.Messages[number-1])...)
	}
	return adviseOnTwoMessages(traces...)
}

// Name is "offset 2" or "message 2".
func (j *Loop) Name(m *messagelog.Message) string {
	last, _ := m.Last(deliverylog.Published)
	return fmt.Sprintf("%s %d", j.Offset, last.Offset)
}
