package checker

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/model"
)

// This file judges an outbox relay. It compares what the writers have committed with what the broker holds in the end.

const relayScenario = "relay"

// OrderPerKey is in [Report.Facts] if the test of a relay has checked the order of the events.
const OrderPerKey = "events keep their order per key"

// outboxEvent is one event that a writer has put into the outbox. The embedded message has its steps, in ofLoop.
type outboxEvent struct {
	message
	key    string
	writer int
	write  int                        // its number among all writes, from 1
	lines  map[model.DeliveryStep]int // the line of its first step of each kind in the log, or 0
	copies []publication
}

// publication is one copy of an event at the broker.
type publication struct {
	model.DeliveryEvent
	ids map[string]string
}

type relayJudge struct {
	log      *model.DeliveryLog
	events   []*outboxEvent
	tails    map[stream][]streamTail    // nil if the test does not check the order
	told     func() map[int][]ToldEvent // by event
	isPolled map[string]bool            // by table; a cache for [relayJudge.polls]
}

func newRelayJudge(l *model.DeliveryLog) relayJudge {
	j := relayJudge{log: l, events: outboxEventsOf(l), isPolled: map[string]bool{}}
	j.told = sync.OnceValue(func() map[int][]ToldEvent {
		return groupBy(TellDeliveries(l), func(e ToldEvent) int { return e.Message })
	})
	if l.Has(model.KeepsOrder) {
		j.tails = tailsOf(j.events)
	}
	return j
}

func outboxEventsOf(l *model.DeliveryLog) []*outboxEvent {
	byNumber := map[int]*outboxEvent{}
	for line, step := range l.Events {
		if step.What == model.Delivered {
			byNumber[step.Message] = &outboxEvent{
				message: message{number: step.Message},
				key:     step.Detail,
				writer:  step.Worker,
				write:   len(byNumber) + 1,
				lines:   map[model.DeliveryStep]int{},
			}
		}
		e := byNumber[step.Message]
		if e == nil {
			continue
		}
		e.ofLoop = append(e.ofLoop, step)
		if e.lines[step.What] == 0 {
			e.lines[step.What] = line
		}
		switch {
		case step.What == model.EndsPublished:
			e.copies = append(e.copies, publication{step, map[string]string{}})
		case step.What == model.PublishedAs && len(e.copies) > 0:
			name, value, _ := strings.Cut(step.Detail, "=")
			e.copies[len(e.copies)-1].ids[name] = value
		}
	}
	return slices.SortedFunc(maps.Values(byNumber), func(a, b *outboxEvent) int { return a.number - b.number })
}

func (e *outboxEvent) String() string { return "event " + nameOf(e.number) }

// firstIn returns the first copy in a topic, or nil if there is none.
func (e *outboxEvent) firstIn(topic string) *publication {
	if at := slices.IndexFunc(e.copies, func(c publication) bool { return c.Detail == topic }); at >= 0 {
		return &e.copies[at]
	}
	return nil
}

// judgeRelay fills in a report. Violations that rest on the recovery time come last.
func (r *Report) judgeRelay(l *model.DeliveryLog) {
	j := newRelayJudge(l)
	r.Scenario = relayScenario
	for _, e := range j.events {
		r.Counts.Keys++
		r.Counts.Operations += len(e.copies)
		if len(e.copies) == 0 && e.has(model.MessageAside) {
			r.Effects.None++
		}
		for i := range e.copies {
			if c := &e.copies[i]; c != e.firstIn(c.Detail) {
				r.Counts.Unavoidable++
			}
		}
	}
	guarantees := []func(*outboxEvent) *finding{
		j.onlyCommittedIsPublished, j.idIsKept, j.keyOrderIsKept, j.committedIsPublished, j.relayGoesOn,
	}
	for _, guarantee := range guarantees {
		for _, e := range j.events {
			if found := guarantee(e); found != nil {
				r.fail(found, e.write)
				return
			}
		}
	}
}

func (j relayJudge) onlyCommittedIsPublished(e *outboxEvent) *finding {
	if len(e.copies) == 0 || e.has(model.EventCommitted) {
		return nil
	}
	sentence := fmt.Sprintf("%s was published, although its transaction never committed", e)
	return e.violates(j.log, model.NoPhantomEvent, "PHANTOM", sentence, j.adviseOnPhantom(e))
}

func (j relayJudge) idIsKept(e *outboxEvent) *finding {
	for _, again := range e.copies {
		first := e.firstIn(again.Detail)
		for _, name := range slices.Sorted(maps.Keys(first.ids)) {
			before, after := first.ids[name], again.ids[name]
			if before == after {
				continue
			}
			sentence := fmt.Sprintf("%s was published twice, and its %s changed from %q to %q", e, escaped(name), before, after)
			return e.violates(j.log, model.EventIDKept, "NEW ID", sentence,
				shows("A consumer knows a duplicate by its id.").
					so("Make the id when the event is written, store it in the outbox row, and publish that one."))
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

func tailsOf(events []*outboxEvent) map[stream][]streamTail {
	byStream := map[stream][]streamTail{}
	for _, e := range events {
		for _, c := range e.copies {
			in := stream{e.key, c.Detail}
			first := e.firstIn(c.Detail)
			tail := streamTail{line: e.lines[model.Delivered], partition: first.Partition, leastOffset: first.Offset}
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
func (j relayJudge) isOvertaken(e *outboxEvent) bool {
	return slices.ContainsFunc(e.copies, func(c publication) bool {
		tails := j.tails[stream{e.key, c.Detail}]
		first := e.firstIn(c.Detail)
		at := sort.Search(len(tails), func(i int) bool { return tails[i].line >= e.lines[model.EventCommitted] })
		if at == len(tails) {
			return false
		}
		return tails[at].isSpread || tails[at].partition != first.Partition || tails[at].leastOffset < first.Offset
	})
}

// keyOrderIsKept compares first copies in one topic. Overlapping transactions have no order.
func (j relayJudge) keyOrderIsKept(e *outboxEvent) *finding {
	if !j.isOvertaken(e) {
		return nil
	}
	for _, later := range j.events {
		if later.key != e.key || later.lines[model.Delivered] < e.lines[model.EventCommitted] {
			continue
		}
		for _, c := range e.copies {
			first, other := e.firstIn(c.Detail), later.firstIn(c.Detail)
			if other == nil {
				continue
			}
			switch {
			case other.Partition != first.Partition:
				sentence := fmt.Sprintf("%s and %s have the same key and lie in different partitions, so they have no order", e, later)
				return e.violates(j.log, model.KeyOrderKept, "OUT OF ORDER", sentence,
					remedy("Publish with the event's key, and with a partitioner that hashes it."))
			case other.Offset < first.Offset:
				sentence := fmt.Sprintf("%s was published before %s, which has the same key and was committed before its write began", later, e)
				return e.violates(j.log, model.KeyOrderKept, "OUT OF ORDER", sentence, j.adviseOnOrder(e, later))
			}
		}
	}
	return nil
}

func (j relayJudge) committedIsPublished(e *outboxEvent) *finding {
	stalled, waited := e.last(model.LoopStalled)
	if !waited || len(e.copies) > 0 {
		return nil
	}
	wrong := "MISSING"
	if j.isPassed(e) {
		wrong = "LOST"
	}
	sentence := fmt.Sprintf("%s was committed, but not published within %s, nor after a restart of the relay", e, escaped(stalled.Detail))
	return e.violates(j.log, model.NoLostEffect, wrong, sentence, j.adviseOnMissing(e).and(recoveryTimeCaveat))
}

func (j relayJudge) relayGoesOn(e *outboxEvent) *finding {
	stalled, waited := e.last(model.LoopStalled)
	if !waited {
		return nil
	}
	sentence := fmt.Sprintf("%s waited for %s although nothing was broken any more, and was published only after a restart of the relay",
		e, escaped(stalled.Detail))
	return e.violates(j.log, model.EveryMessageEnds, "STUCK", sentence,
		shows(recoveryTimeCaveat).so("Let the relay resume by itself, or return an error, so that its supervisor starts it again."))
}
