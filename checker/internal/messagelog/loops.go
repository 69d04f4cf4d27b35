package messagelog

import (
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// Loop is the log of a consume loop.
type Loop struct {
	Log      *deliverylog.Log
	Messages []*Message
	Acks     bool // the loop acknowledges single messages
	Facts    *Facts
}

// LoopOf takes the messages of the log.
func LoopOf(l *deliverylog.Log, messages []*Message) Loop {
	return Loop{Log: l, Messages: messages, Acks: l.Has(deliverylog.AcksMessages), Facts: FactsOf(l)}
}

// IsBroken reports whether the plan has broken more than single effects. The steps in but do not count.
func (j *Loop) IsBroken(but ...deliverylog.Step) bool {
	for fault := range j.Facts.MessageFaults {
		if fault != deliverylog.EffectFails && !slices.Contains(but, fault) {
			return true
		}
	}
	return false
}

// MissingEffect returns an expected effect that did not happen. One without a name counts only beside another effect.
func (m *Message) MissingEffect() (name string, isMissing bool) {
	for _, name := range m.Expected {
		hasHappened := slices.ContainsFunc(m.Effects, func(e Effect) bool { return e.Name == name })
		if !hasHappened && (name != "" || m.HadEffect()) {
			return name, true
		}
	}
	return "", false
}

// IsWaitingPoison reports whether a message that can never work is still at the broker in the end.
func (m *Message) IsWaitingPoison() bool {
	return m.Has(deliverylog.NeverWorks) && m.Has(deliverylog.EndsWaiting)
}

// A consume loop returns nothing for a single message. This file reads from its commits how far each message has come.

// progress is how far the handling of a message was at an instant.
type progress string

const (
	Unread  progress = "unread"
	AtWork  progress = "at work"
	Written progress = "written" // in a transaction
	HadFail progress = "failed"
)

// Words completes a sentence such as "offset 2, which …".
func (p progress) Words() string {
	return map[progress]string{Unread: "had not been handled yet", AtWork: "was still being handled", Written: "had no committed effect", HadFail: "had failed"}[p]
}

// ProgressAt returns how far the handling was when a commit passed the message.
func (m *Message) ProgressAt(commit deliverylog.Event) progress {
	now := Unread
	for _, e := range m.OfLoop {
		switch {
		case e == commit:
			return now
		case e.What == deliverylog.Delivered:
			now = AtWork
		case e.What == deliverylog.EffectWritten:
			now = Written
		case e.What == deliverylog.Retried:
			now = AtWork
		case slices.Contains([]deliverylog.Step{deliverylog.EffectFails, deliverylog.HandlerError, deliverylog.EffectPanics}, e.What),
			now != Written && slices.Contains([]deliverylog.Step{deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.NetworkBroken}, e.What):
			now = HadFail
		}
	}
	return now
}

// CameAgain reports whether the message had been delivered more than once by then. The loop may have taken it for a duplicate.
func (m *Message) CameAgain(at time.Duration) bool {
	times := 0
	for _, d := range m.Deliveries {
		if d.Begun <= at {
			times++
		}
	}
	return times > 1
}

// Passing returns the first commit that passed a message for good: no earlier offset was committed after it.
func (m *Message) Passing(partition int, offset int64) (first deliverylog.Event, found bool) {
	for _, e := range m.OfLoop {
		if e.Partition != partition {
			continue
		}
		switch e.What {
		case deliverylog.OffsetsReset:
			found = false
		case deliverylog.OffsetCommitted, deliverylog.UnseenCommit:
			if !found && e.Offset >= offset {
				first, found = e, true
			}
		}
	}
	return first, found
}

// Racing returns the messages that different consumers handled at once, if the watched data lacks an effect.
func Racing(all []*Message) (numbers map[int]bool) {
	if !slices.ContainsFunc(all, func(m *Message) bool { return m.Has(deliverylog.ResultShort) }) {
		return nil
	}
	var deliveries []*Delivery
	for _, m := range all {
		deliveries = slices.AppendSeq(deliveries, maps.Values(m.Deliveries))
	}
	slices.SortFunc(deliveries, func(a, b *Delivery) int { return a.Number - b.Number })
	numbers = map[int]bool{}
	atWork := map[int][]*Delivery{} // by worker
	for _, d := range deliveries {
		for worker, others := range atWork {
			if worker == d.Worker {
				continue
			}
			atWork[worker] = slices.DeleteFunc(others, func(o *Delivery) bool { return o.stopped() <= d.Begun })
			for _, o := range atWork[worker] {
				if one, other := d.Events[0].Message, o.Events[0].Message; one != other && d.Overlaps(o) {
					numbers[one], numbers[other] = true, true
				}
			}
		}
		maps.DeleteFunc(atWork, func(_ int, others []*Delivery) bool { return len(others) == 0 })
		atWork[d.Worker] = append(atWork[d.Worker], d)
	}
	return numbers
}

// committed notes that a worker has finished its deliveries of the message: it has committed an offset behind it.
func (m *Message) committed(e *deliverylog.Event) {
	m.isCommitted = m.OfLoop != nil
	for _, d := range m.uncommitted {
		if d.Worker == e.Worker && d.Returned == Never {
			m.finish(d, e.At, true)
		}
	}
	m.uncommitted = slices.DeleteFunc(m.uncommitted, func(d *Delivery) bool { return d.Returned != Never })
}

// endAtLastWork ends each delivery with the last thing that it did. A commit may come seconds later, and that is no slow work that
// could have outlasted a lease.
func endAtLastWork(all []*Message) {
	for _, m := range all {
		for _, d := range m.Deliveries {
			d.Returned = d.Begun
			for _, e := range d.Events {
				if e.What != deliverylog.CommittedEffect {
					d.Returned = e.At
				}
			}
		}
	}
}

// HasCopies reports whether the message was published more than once.
func (m *Message) HasCopies() bool {
	first, _ := m.First(deliverylog.Published)
	last, _ := m.Last(deliverylog.Published)
	return first != last
}

// RebalanceBefore returns the last rebalance of which the committing consumer has learned while it may have had the message.
// A consumer that has since begun another message and done its work is past that rebalance.
func (m *Message) RebalanceBefore(l *deliverylog.Log, commit deliverylog.Event) (rebalance deliverylog.Event, found bool) {
	published, _ := m.First(deliverylog.Published)
	begunSince := map[int]bool{} // by message
	for _, e := range l.Events {
		if e.Worker != commit.Worker || e.At > commit.At {
			continue
		}
		isWork := e.What == deliverylog.EffectApplied || e.What == deliverylog.KeyedEffect || e.Writes == deliverylog.Kept
		switch {
		case e.What == deliverylog.Rebalance && e.At >= published.At:
			rebalance, found = e, true
			clear(begunSince)
		case e.What == deliverylog.Delivered && e.Message != m.Number:
			begunSince[e.Message] = true
		case e.What == deliverylog.LoopStarted, isWork && begunSince[e.Message]:
			found = false
		}
	}
	return rebalance, found
}
