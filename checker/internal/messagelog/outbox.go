package messagelog

import (
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// IsSentByWriter reports whether the process that wrote the event has also sent it.
func (e *OutboxEvent) IsSentByWriter() bool {
	return slices.ContainsFunc(e.OfLoop, func(step deliverylog.Event) bool {
		return step.What == deliverylog.PublishSent && step.Worker == e.Writer
	})
}

// IsSentByRelay reports whether another process than its writer has sent the event.
func (e *OutboxEvent) IsSentByRelay() bool {
	return slices.ContainsFunc(e.OfLoop, func(step deliverylog.Event) bool {
		return step.What == deliverylog.PublishSent && step.Worker != e.Writer
	})
}

// OutboxEvent is one event that a writer has put into the outbox. The embedded message has its steps, in ofLoop.
type OutboxEvent struct {
	Message
	Key    string
	Writer int
	Write  int                      // its number among all writes, from 1
	Lines  map[deliverylog.Step]int // the line of its first step of each kind in the log, or 0
	Copies []Publication
}

// Publication is one copy of an event at the broker.
type Publication struct {
	deliverylog.Event
	Ids map[string]string
}

// OutboxEventsOf reads the log of a relay. The events are in the order of their numbers.
func OutboxEventsOf(l *deliverylog.Log) []*OutboxEvent {
	byNumber := map[int]*OutboxEvent{}
	for line, step := range l.Events {
		if step.What == deliverylog.Delivered {
			byNumber[step.Message] = &OutboxEvent{
				Message: Message{Number: step.Message},
				Key:     step.Detail,
				Writer:  step.Worker,
				Write:   len(byNumber) + 1,
				Lines:   map[deliverylog.Step]int{},
			}
		}
		e := byNumber[step.Message]
		if e == nil {
			continue
		}
		e.OfLoop = append(e.OfLoop, step)
		if e.Lines[step.What] == 0 {
			e.Lines[step.What] = line
		}
		switch {
		case step.What == deliverylog.EndsPublished:
			e.Copies = append(e.Copies, Publication{step, map[string]string{}})
		case step.What == deliverylog.PublishedAs && len(e.Copies) > 0:
			name, value, _ := strings.Cut(step.Detail, "=")
			e.Copies[len(e.Copies)-1].Ids[name] = value
		}
	}
	return slices.SortedFunc(maps.Values(byNumber), func(a, b *OutboxEvent) int { return a.Number - b.Number })
}

func (e *OutboxEvent) String() string { return "event " + wording.MessageName(e.Number) }

// FirstIn returns the first copy in a topic, or nil if there is none.
func (e *OutboxEvent) FirstIn(topic string) *Publication {
	if at := slices.IndexFunc(e.Copies, func(c Publication) bool { return c.Detail == topic }); at >= 0 {
		return &e.Copies[at]
	}
	return nil
}

// IsPassed reports whether the relay seems to have skipped the event: no fault hit it, and the relay has published another event
// whose write began later and committed earlier.
func (e *OutboxEvent) IsPassed(all []*OutboxEvent) bool {
	if e.Has(deliverylog.WorkerCrashed, deliverylog.PublishRefused, deliverylog.PublishSent) {
		return false
	}
	if slices.ContainsFunc(all, (*OutboxEvent).IsSentByWriter) {
		return false
	}
	return slices.ContainsFunc(all, func(other *OutboxEvent) bool {
		beganLater := other.Lines[deliverylog.Delivered] > e.Lines[deliverylog.Delivered]
		return beganLater && len(other.Copies) > 0 && other.Lines[deliverylog.EventCommitted] < e.Lines[deliverylog.EventCommitted]
	})
}
