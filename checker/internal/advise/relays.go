package advise

import (
	"slices"
	"sync"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says why a relay has published too much or too little.

const remedyOutbox = "No order of a publish and a commit is safe. " +
	"Write the event to an outbox table in the transaction, and let only the relay publish it."

// Relay is the log of an outbox relay.
type Relay struct {
	Events   []*messagelog.OutboxEvent
	steps    func() map[int][]messagelog.Step // by event
	isPolled map[string]bool                  // by table; a cache for polls
}

// NewRelay takes the events of the log.
func NewRelay(l *deliverylog.Log, events []*messagelog.OutboxEvent) Relay {
	steps := sync.OnceValue(func() map[int][]messagelog.Step {
		return groupBy(messagelog.Steps(l), func(e messagelog.Step) int { return e.Message })
	})
	return Relay{Events: events, steps: steps, isPolled: map[string]bool{}}
}

// writerTrace returns what the writer of an event did for it.
func (j Relay) writerTrace(e *messagelog.OutboxEvent) trace {
	ofEvent := messagelog.Trace{Steps: j.steps()[e.Number]}
	own := ofEvent.Where(func(step *messagelog.Step) bool { return step.Worker == e.Writer })
	return trace{messagelog.Trace{Steps: own}}
}

// relayTrace returns what the relays did. Their requests belong to no event.
func (j Relay) relayTrace() trace { return trace{messagelog.Trace{Steps: j.steps()[0]}} }

// outboxWrites returns the kept writes of a writer to a table that the relay reads.
func (j Relay) outboxWrites(e *messagelog.OutboxEvent) []messagelog.Step {
	return j.writerTrace(e).Where(func(write *messagelog.Step) bool { return write.IsChange() && j.polls(write.Table()) })
}

func (j Relay) hasOutboxWrite(e *messagelog.OutboxEvent) bool { return j.outboxWrites(e) != nil }

// polls reports whether a request of a relay names the table.
func (j Relay) polls(table string) bool {
	if _, isKnown := j.isPolled[table]; !isKnown {
		j.isPolled[table] = slices.ContainsFunc(j.relayTrace().Requests(), func(poll messagelog.Step) bool { return poll.HasWord(table) })
	}
	return j.isPolled[table]
}

// pollFor returns the request with which the relays look for these rows, if there is only one.
func (j Relay) pollFor(rows []messagelog.Step) messagelog.Step {
	polls := j.relayTrace().Where(func(e *messagelog.Step) bool { return e.Verb() == "SELECT" && e.TouchesAny(rows) && !e.IsChange() })
	if len(polls) == 0 { // the relay may claim its rows as it reads them
		polls = j.relayTrace().Where(func(e *messagelog.Step) bool { return e.HasWord("RETURNING") && e.TouchesAny(rows) })
	}
	return only(polls)
}

// changesOf returns the writes of the relays to the table of these rows.
func (j Relay) changesOf(rows []messagelog.Step) []messagelog.Step {
	return j.relayTrace().Where(func(e *messagelog.Step) bool { return e.IsChange() && e.TouchesAny(rows) })
}

// surplusMark returns the write with which the relays have taken more rows out of the outbox than they have sent. After a crash, it
// could be a claim.
func (j Relay) surplusMark(rows []messagelog.Step) messagelog.Step {
	sent, marked := 0, 0
	for _, e := range j.Events {
		if e.Has(deliverylog.WorkerCrashed) {
			return messagelog.Step{}
		}
		sent += len(messagelog.Trace{Steps: j.steps()[e.Number]}.Where(is(deliverylog.PublishSent)))
	}
	marks := j.changesOf(rows)
	for _, mark := range marks {
		marked += mark.ChangedRows()
	}
	if marked <= sent {
		return messagelog.Step{}
	}
	return only(marks)
}

// OnPhantom is for an event that was published, although its transaction never committed.
func (j Relay) OnPhantom(e *messagelog.OutboxEvent) Advice {
	stray, isStray := j.writerTrace(e).strayWrite()
	switch {
	case e.IsSentByWriter():
		return Shows("The writer published the event itself.").So(remedyOutbox)
	case isStray && slices.ContainsFunc(j.outboxWrites(e), func(write messagelog.Step) bool { return write.At == stray.At }):
		return strayAdvice(stray)
	case j.hasOutboxWrite(e):
		return Shows("%s was kept, and the business change was not.", j.outboxWrites(e)[0].QuotedRequest()).
			So("Write the outbox row in the transaction of the business change.").At(j.outboxWrites(e)[0])
	}
	return Advice{}
}

// OnOrder is for an event that lies behind a later one with the same key.
func (j Relay) OnOrder(e, later *messagelog.OutboxEvent) Advice {
	sent, _ := e.First(deliverylog.PublishSent)
	laterSent, _ := later.First(deliverylog.PublishSent)
	switch {
	case e.Has(deliverylog.PublishRefused):
		return Shows("The broker had refused %s.", e).So("After a failed publish, hold back the later events of its key.")
	case sent.Worker != laterSent.Worker:
		return Shows("Two processes published the events of one key.").
			So("Let one relay work at a time, or take only the oldest unpublished event of each key.")
	}
	return Remedy("Read the rows in the order of a sequence, and publish an event only after the broker has acknowledged the earlier ones of its key.")
}

// OnMissing is for a committed event that the broker lacks.
func (j Relay) OnMissing(e *messagelog.OutboxEvent) Advice {
	crash, crashed := e.First(deliverylog.WorkerCrashed)
	rows := j.outboxWrites(e)
	mark := j.surplusMark(rows)
	hasOutbox := slices.ContainsFunc(j.Events, func(other *messagelog.OutboxEvent) bool { return other.IsSentByRelay() || j.hasOutboxWrite(other) })
	writersSend := slices.ContainsFunc(j.Events, (*messagelog.OutboxEvent).IsSentByWriter)
	writerCrashed := crashed && crash.Worker == e.Writer
	relayCrashed := crashed && crash.Worker != e.Writer
	dead := slices.IndexFunc(j.Events, func(other *messagelog.OutboxEvent) bool {
		return other.Key == e.Key && other.Has(deliverylog.MessageAside)
	})
	switch {
	case dead >= 0 && !e.Has(deliverylog.PublishSent):
		return Shows("The earlier %s of the same key is a dead letter, and no process sent this one.", j.Events[dead]).
			So("Let an event wait only for those that you still retry. If it waits on purpose, say so with the option InOrder.").At(j.pollFor(rows))
	case isStep(mark) && !e.Has(deliverylog.PublishSent):
		return Shows("No process sent the event, and %s changed more rows than the relay had sent.", mark.QuotedRequest()).
			So("Mark or delete exactly the rows that you have sent, by their ids. A row with a lower id can commit later.").At(mark)
	case e.IsPassed(j.Events):
		return Shows("A later row became visible first and was published, and the relay never sent this one.").
			So("A cursor on a sequence or a timestamp passes such a row. Mark each row, or read only below the oldest open transaction.").
			At(j.pollFor(rows))
	case writersSend && !hasOutbox:
		return Shows("Only the writers publish, and they write no table that the relay reads.").So(remedyOutbox)
	case writersSend && len(rows) == 1 && !e.IsSentByRelay():
		return Shows("%s was kept, its writer did not get the event to the broker, and the relay never sent it.", rows[0].QuotedRequest()).
			So("Let the relay take each row that is not published, also one whose writer stopped right after its commit.").At(j.pollFor(rows))
	case rows == nil && writerCrashed && slices.ContainsFunc(j.Events, j.hasOutboxWrite):
		return Shows("The writer crashed after its commit, and had no row in the relay's table yet.").
			So("Write the outbox row in the transaction of the business change.")
	case e.Has(deliverylog.PublishRefused) && e.IsSentByRelay() && !crashed:
		return Shows("The broker refused the event, and no later attempt delivered it.").
			So("Retry without a limit, and take a row out of the outbox only after the broker has acknowledged its message. " +
				"Tell the kit of a deliberate limit with DeadLetters.").At(only(j.changesOf(rows)))
	case relayCrashed && j.relayTrace().changedData():
		return Shows("The relay crashed at the event, and no later attempt delivered it.").
			So("Mark or delete a row only after the broker has acknowledged its message. Let a claim expire.").At(only(j.changesOf(rows)))
	case e.Has(deliverylog.PublishSent):
		return Shows("The event was sent, but the broker did not keep it.")
	}
	return Shows("No process sent the event.")
}
