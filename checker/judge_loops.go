package checker

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file reads the log of a consume loop. A loop returns nothing for a single message, so the committed offset counts: a message
// that lies before it is never read again.

// RepeatsAccepted is in [Report.Facts] if the effects of a consume loop may happen twice.
const RepeatsAccepted = "effects may happen twice"

// loopJudge has one method for each guarantee.
type loopJudge struct {
	terms
	log      *model.DeliveryLog
	messages []*message
	acks     bool // the loop acknowledges single messages
	facts    *logFacts

	onlyShutdown bool // see [loopJudge.isOnlyShutdown]
	killed       time.Duration
}

func newLoopJudge(l *model.DeliveryLog, all []*message) *loopJudge {
	j := &loopJudge{terms: termsOf(l), log: l, messages: all, acks: l.Has(model.AcksMessages), facts: factsOf(l)}
	j.onlyShutdown, j.killed = j.isOnlyShutdown()
	return j
}

// violated returns the reason why the outcome of a message is wrong; nil: it is right.
func (j *loopJudge) violated(m *message) *finding {
	for _, guarantee := range j.guarantees() {
		if reason := guarantee(m); reason != nil {
			return reason
		}
	}
	return nil
}

// name is "offset 2" or "message 2".
func (j *loopJudge) name(m *message) string {
	last, _ := m.last(model.Published)
	return fmt.Sprintf("%s %d", j.offset, last.Offset)
}

func (j *loopJudge) keepsOwnOffsets() bool { return !j.acks && j.facts.has(model.NeverCommits) }

// lacksEffect reports whether the loop still owes the message an effect.
func (m *message) lacksEffect() bool {
	lacksOne := !m.hadEffect() || m.missingEffect() != ""
	return m.has(model.Published) && lacksOne && !m.aside && !m.has(model.NeverWorks)
}

// missingEffect names an observed or a named effect that did not happen; empty: there is no such one.
func (m *message) missingEffect() string {
	if m.result != nil && m.half {
		return "the data has half of its effect: " + m.result.Detail
	}
	if m.result != nil && m.result.What == model.ResultShort {
		return "the data lacks an effect: " + m.result.Detail
	}
	for _, name := range m.expected {
		if (name != "" || m.hadEffect()) && !slices.ContainsFunc(m.effects, func(e effect) bool { return e.name == name }) {
			return "its " + effectCalled(name) + " never happened"
		}
	}
	return ""
}

// racing returns the messages that different consumers handled at once, if the watched data lacks an effect.
func racing(all []*message) (numbers map[int]bool) {
	if !slices.ContainsFunc(all, func(m *message) bool { return m.has(model.ResultShort) }) {
		return nil
	}
	var deliveries []*delivery
	for _, m := range all {
		deliveries = slices.AppendSeq(deliveries, maps.Values(m.deliveries))
	}
	slices.SortFunc(deliveries, func(a, b *delivery) int { return a.number - b.number })
	numbers = map[int]bool{}
	atWork := map[int][]*delivery{} // by worker
	for _, d := range deliveries {
		for worker, others := range atWork {
			if worker == d.worker {
				continue
			}
			atWork[worker] = slices.DeleteFunc(others, func(o *delivery) bool { return o.stopped() <= d.begun })
			for _, o := range atWork[worker] {
				if one, other := d.events[0].Message, o.events[0].Message; one != other && d.overlaps(o) {
					numbers[one], numbers[other] = true, true
				}
			}
		}
		maps.DeleteFunc(atWork, func(_ int, others []*delivery) bool { return len(others) == 0 })
		atWork[d.worker] = append(atWork[d.worker], d)
	}
	return numbers
}

// maySkip reports whether the team accepts that the loop has dropped the message: it failed more than once, or an outage began before
// the loop had passed it.
func (j *loopJudge) maySkip(m *message) bool {
	failures := m.count(model.EffectFails, model.EffectPanics, model.ServerError, model.LostRequest, model.LostReply)
	passed, isPassed := m.last(model.OffsetCommitted)
	metOutage := j.facts.firstOutage != never && (!isPassed || j.facts.firstOutage <= passed.At)
	return j.facts.has(model.MaySkip) && (failures > 1 || m.has(model.EndsDropped) && failures > 0 || metOutage)
}

// isBroken reports whether the plan has broken more than single effects. The steps in but do not count.
func (j *loopJudge) isBroken(but ...model.DeliveryStep) bool {
	for fault := range j.facts.messageFaults {
		if fault != model.EffectFails && !slices.Contains(but, fault) {
			return true
		}
	}
	return false
}

// isOnlyShutdown reports whether nothing went wrong but that a consumer was asked to end. The kit fails no effect of such a consumer,
// so a failure there comes from the shutdown. killed is when such a consumer first died before its end, or never.
func (j *loopJudge) isOnlyShutdown() (is bool, killed time.Duration) {
	some, asked := false, map[int]bool{}
	killed = never
	for _, e := range j.log.Events {
		switch {
		case e.What == model.ContextEnded:
			some, asked[e.Worker] = some || e.Message > 0, true
		case e.What == model.LoopStarted:
			asked[e.Worker] = false
		case e.What == model.WorkerCrashed && asked[e.Worker]:
			killed = min(killed, e.At)
		case e.What == model.NeverWorks, e.What == model.EffectFails && !asked[e.Worker]:
			return false, killed
		}
	}
	return some && !j.isBroken(model.ContextEnded), killed
}

// metOnlyShutdown ignores a kill after the loop had finished the message.
func (j *loopJudge) metOnlyShutdown(m *message) bool {
	commit, isCommitted := m.last(model.OffsetCommitted)
	return j.onlyShutdown && (j.killed == never || isCommitted && commit.At < j.killed)
}

// committed notes that a worker has finished its deliveries of the message: it has committed an offset behind it.
func (m *message) committed(e *model.DeliveryEvent) {
	m.isCommitted = m.ofLoop != nil
	for _, d := range m.uncommitted {
		if d.worker == e.Worker && d.returned == never {
			m.finish(d, e.At, true)
		}
	}
	m.uncommitted = slices.DeleteFunc(m.uncommitted, func(d *delivery) bool { return d.returned != never })
}

// endAtLastWork ends each delivery with the last thing that it did. A commit may come seconds later, and that is no slow work that
// could have outlasted a lease.
func endAtLastWork(all []*message) {
	for _, m := range all {
		for _, d := range m.deliveries {
			d.returned = d.begun
			for _, e := range d.events {
				if e.What != model.CommittedEffect {
					d.returned = e.At
				}
			}
		}
	}
}

// unclearPlace says why a message is not proved to be lost.
func (j *loopJudge) unclearPlace(topic string) string {
	return fmt.Sprintf("your loop wrote to the %s %s, but no message of this test can be found in it; if it is for dead letters, call env.PutAside", j.Topic, topic)
}

func (m *message) has(steps ...model.DeliveryStep) bool { return m.count(steps...) > 0 }

func (m *message) count(steps ...model.DeliveryStep) (n int) {
	for _, e := range m.ofLoop {
		if slices.Contains(steps, e.What) {
			n++
		}
	}
	return n
}

// last returns the last such event of the message.
func (m *message) last(what model.DeliveryStep) (model.DeliveryEvent, bool) {
	for _, e := range slices.Backward(m.ofLoop) {
		if e.What == what {
			return e, true
		}
	}
	return model.DeliveryEvent{}, false
}

// first returns the first such event of the message.
func (m *message) first(what model.DeliveryStep) (model.DeliveryEvent, bool) {
	for _, e := range m.ofLoop {
		if e.What == what {
			return e, true
		}
	}
	return model.DeliveryEvent{}, false
}
