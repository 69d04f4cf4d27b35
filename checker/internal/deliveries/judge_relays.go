package deliveries

import (
	"maps"
	"slices"
	"sort"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file judges an outbox relay. It compares what the writers have committed with what the broker holds in the end.

type relayJudge struct {
	events []*messagelog.OutboxEvent
	log    *deliverylog.Log
	tails  map[stream][]streamTail // nil if the test does not check the order
}

func newRelayJudge(l *deliverylog.Log) relayJudge {
	j := relayJudge{events: messagelog.OutboxEventsOf(l), log: l}
	if l.Has(deliverylog.KeepsOrder) {
		j.tails = tailsOf(j.events)
	}
	return j
}

// judgeRelay fills in a report. Violations that rest on the recovery time come last.
func (r *judgement) judgeRelay(l *deliverylog.Log) {
	j := newRelayJudge(l)
	r.Scenario = "relay"
	for _, e := range j.events {
		r.Counts.Keys++
		r.Counts.Operations += len(e.Copies)
		if len(e.Copies) == 0 && e.Has(deliverylog.MessageAside) {
			r.Effects.None++
		}
		for i := range e.Copies {
			if c := &e.Copies[i]; c != e.FirstIn(c.Detail) {
				r.Counts.Unavoidable++
			}
		}
	}
	guarantees := []func(*messagelog.OutboxEvent) *Violation{
		j.onlyCommittedIsPublished, j.idIsKept, j.keyOrderIsKept, j.committedIsPublished, j.relayGoesOn, j.publishingEnds,
	}
	for _, guarantee := range guarantees {
		for _, e := range j.events {
			if found := guarantee(e); found != nil {
				r.fail(found, e.Write)
				return
			}
		}
	}
}

func (j relayJudge) violates(e *messagelog.OutboxEvent, id model.InvariantID, wrong string, kind Kind) *Violation {
	found := violates(&e.Message, j.log, id, wrong, kind)
	found.Event = e
	found.Events = j.events
	return found
}

func (j relayJudge) onlyCommittedIsPublished(e *messagelog.OutboxEvent) *Violation {
	if len(e.Copies) == 0 || e.Has(deliverylog.EventCommitted) {
		return nil
	}
	return j.violates(e, model.NoPhantomEvent, "PHANTOM", PhantomEvent)
}

func (j relayJudge) idIsKept(e *messagelog.OutboxEvent) *Violation {
	for _, again := range e.Copies {
		first := e.FirstIn(again.Detail)
		for _, name := range slices.Sorted(maps.Keys(first.Ids)) {
			if first.Ids[name] == again.Ids[name] {
				continue
			}
			found := j.violates(e, model.EventIDKept, "NEW ID", NewEventID)
			found.Copy = again
			found.Name = name
			return found
		}
	}
	return nil
}

// stream is the events that must keep their order.
type stream struct{ key, topic string }

// streamTail summarizes the events of a stream whose writes began at line or later. Only the first copy of each event counts.
type streamTail struct {
	line, partition int
	isSpread        bool // over several partitions
	leastOffset     int64
}

func tailsOf(events []*messagelog.OutboxEvent) map[stream][]streamTail {
	byStream := map[stream][]streamTail{}
	for _, e := range events {
		for _, c := range e.Copies {
			in := stream{e.Key, c.Detail}
			first := e.FirstIn(c.Detail)
			tail := streamTail{line: e.Lines[deliverylog.Delivered], partition: first.Partition, leastOffset: first.Offset}
			byStream[in] = append(byStream[in], tail)
		}
	}
	for _, tails := range byStream {
		slices.SortFunc(tails, func(a, b streamTail) int { return a.line - b.line })
		for i := len(tails) - 2; i >= 0; i-- {
			tail, next := &tails[i], tails[i+1]
			tail.isSpread = next.isSpread || next.partition != tail.partition
			tail.leastOffset = min(tail.leastOffset, next.leastOffset)
		}
	}
	return byStream
}

// isOvertaken reports whether an event that began after this one's commit lies before it, or in another partition.
func (j relayJudge) isOvertaken(e *messagelog.OutboxEvent) bool {
	return slices.ContainsFunc(e.Copies, func(c messagelog.Publication) bool {
		tails := j.tails[stream{e.Key, c.Detail}]
		first := e.FirstIn(c.Detail)
		at := sort.Search(len(tails), func(i int) bool { return tails[i].line >= e.Lines[deliverylog.EventCommitted] })
		if at == len(tails) {
			return false
		}
		return tails[at].isSpread || tails[at].partition != first.Partition || tails[at].leastOffset < first.Offset
	})
}

// keyOrderIsKept compares first copies in one topic. Overlapping transactions have no order.
func (j relayJudge) keyOrderIsKept(e *messagelog.OutboxEvent) *Violation {
	if !j.isOvertaken(e) {
		return nil
	}
	for _, later := range j.events {
		if later.Key != e.Key || later.Lines[deliverylog.Delivered] < e.Lines[deliverylog.EventCommitted] {
			continue
		}
		for _, c := range e.Copies {
			first, other := e.FirstIn(c.Detail), later.FirstIn(c.Detail)
			if other == nil {
				continue
			}
			var kind Kind
			switch {
			case other.Partition != first.Partition:
				kind = KeyInTwoPartitions
			case other.Offset < first.Offset:
				kind = OvertakenEvent
			default:
				continue
			}
			found := j.violates(e, model.KeyOrderKept, "OUT OF ORDER", kind)
			found.Later = later
			return found
		}
	}
	return nil
}

func (j relayJudge) committedIsPublished(e *messagelog.OutboxEvent) *Violation {
	if !e.Has(deliverylog.LoopStalled) || len(e.Copies) > 0 {
		return nil
	}
	wrong := "MISSING"
	if e.IsPassed(j.events) {
		wrong = verdictLost
	}
	return j.violates(e, model.NoLostEffect, wrong, UnpublishedEvent)
}

func (j relayJudge) relayGoesOn(e *messagelog.OutboxEvent) *Violation {
	if !e.Has(deliverylog.LoopStalled) {
		return nil
	}
	return j.violates(e, model.EveryMessageEnds, "STUCK", StalledRelay)
}

func (j relayJudge) publishingEnds(e *messagelog.OutboxEvent) *Violation {
	if !e.Has(deliverylog.PublishedOnAndOn) {
		return nil
	}
	return j.violates(e, model.EveryMessageEnds, "NEVER ENDS", EndlessPublish)
}
