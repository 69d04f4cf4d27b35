package deliveries

import (
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/effectonce/effectonce/checker/internal/advise"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// This file judges an outbox relay. It compares what the writers have committed with what the broker holds in the end.

type relayJudge struct {
	events []*messagelog.OutboxEvent
	words  advise.Relay // for the text of a violation; no verdict rests on them
	log    *model.DeliveryLog
	tails  map[stream][]streamTail // nil if the test does not check the order
}

func newRelayJudge(l *model.DeliveryLog) relayJudge {
	events := messagelog.OutboxEventsOf(l)
	j := relayJudge{events: events, words: advise.NewRelay(l, events), log: l}
	if l.Has(model.KeepsOrder) {
		j.tails = tailsOf(j.events)
	}
	return j
}

// judgeRelay fills in a report. Violations that rest on the recovery time come last.
func (r *judgement) judgeRelay(l *model.DeliveryLog) {
	j := newRelayJudge(l)
	r.Scenario = "relay"
	for _, e := range j.events {
		r.Counts.Keys++
		r.Counts.Operations += len(e.Copies)
		if len(e.Copies) == 0 && e.Has(model.MessageAside) {
			r.Effects.None++
		}
		for i := range e.Copies {
			if c := &e.Copies[i]; c != e.FirstIn(c.Detail) {
				r.Counts.Unavoidable++
			}
		}
	}
	guarantees := []func(*messagelog.OutboxEvent) *finding{
		j.onlyCommittedIsPublished, j.idIsKept, j.keyOrderIsKept, j.committedIsPublished, j.relayGoesOn,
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

func (j relayJudge) onlyCommittedIsPublished(e *messagelog.OutboxEvent) *finding {
	if len(e.Copies) == 0 || e.Has(model.EventCommitted) {
		return nil
	}
	sentence := fmt.Sprintf("%s was published, although its transaction never committed", e)
	return violates(&e.Message, j.log, model.NoPhantomEvent, "PHANTOM", sentence, j.words.OnPhantom(e))
}

func (j relayJudge) idIsKept(e *messagelog.OutboxEvent) *finding {
	for _, again := range e.Copies {
		first := e.FirstIn(again.Detail)
		for _, name := range slices.Sorted(maps.Keys(first.Ids)) {
			before, after := first.Ids[name], again.Ids[name]
			if before == after {
				continue
			}
			sentence := fmt.Sprintf("%s was published twice, and its %s changed from %q to %q", e, wording.Escaped(name), before, after)
			return violates(&e.Message, j.log, model.EventIDKept, "NEW ID", sentence,
				advise.Shows("A consumer knows a duplicate by its id.").
					So("Make the id when the event is written, store it in the outbox row, and publish that one."))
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
			tail := streamTail{line: e.Lines[model.Delivered], partition: first.Partition, leastOffset: first.Offset}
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
		at := sort.Search(len(tails), func(i int) bool { return tails[i].line >= e.Lines[model.EventCommitted] })
		if at == len(tails) {
			return false
		}
		return tails[at].isSpread || tails[at].partition != first.Partition || tails[at].leastOffset < first.Offset
	})
}

// keyOrderIsKept compares first copies in one topic. Overlapping transactions have no order.
func (j relayJudge) keyOrderIsKept(e *messagelog.OutboxEvent) *finding {
	if !j.isOvertaken(e) {
		return nil
	}
	for _, later := range j.events {
		if later.Key != e.Key || later.Lines[model.Delivered] < e.Lines[model.EventCommitted] {
			continue
		}
		for _, c := range e.Copies {
			first, other := e.FirstIn(c.Detail), later.FirstIn(c.Detail)
			if other == nil {
				continue
			}
			switch {
			case other.Partition != first.Partition:
				sentence := fmt.Sprintf("%s and %s have the same key and lie in different partitions, so they have no order", e, later)
				return violates(&e.Message, j.log, model.KeyOrderKept, "OUT OF ORDER", sentence,
					advise.Remedy("Publish with the event's key, and with a partitioner that hashes it."))
			case other.Offset < first.Offset:
				sentence := fmt.Sprintf("%s was published before %s, which has the same key and was committed before its write began", later, e)
				return violates(&e.Message, j.log, model.KeyOrderKept, "OUT OF ORDER", sentence, j.words.OnOrder(e, later))
			}
		}
	}
	return nil
}

func (j relayJudge) committedIsPublished(e *messagelog.OutboxEvent) *finding {
	stalled, waited := e.Last(model.LoopStalled)
	if !waited || len(e.Copies) > 0 {
		return nil
	}
	wrong := "MISSING"
	if e.IsPassed(j.events) {
		wrong = verdictLost
	}
	sentence := fmt.Sprintf("%s was committed, but not published within %s, nor after a restart of the relay", e, wording.Escaped(stalled.Detail))
	return violates(&e.Message, j.log, model.NoLostEffect, wrong, sentence, j.words.OnMissing(e).And(advise.RecoveryTimeCaveat))
}

func (j relayJudge) relayGoesOn(e *messagelog.OutboxEvent) *finding {
	stalled, waited := e.Last(model.LoopStalled)
	if !waited {
		return nil
	}
	sentence := fmt.Sprintf("%s waited for %s although nothing was broken any more, and was published only after a restart of the relay",
		e, wording.Escaped(stalled.Detail))
	return violates(&e.Message, j.log, model.EveryMessageEnds, "STUCK", sentence,
		advise.Shows(advise.RecoveryTimeCaveat).So("Let the relay resume by itself, or return an error, so that its supervisor starts it again."))
}
