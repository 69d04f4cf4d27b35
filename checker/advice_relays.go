package checker

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// This file says why a relay has published too much or too little.

const remedyOutbox = "No order of a publish and a commit is safe. " +
	"Write the event to an outbox table in the transaction, and let only the relay publish it."

// isSentByWriter reports whether the process that wrote the event has also sent it.
func (e *outboxEvent) isSentByWriter() bool {
	return slices.ContainsFunc(e.ofLoop, func(step model.DeliveryEvent) bool {
		return step.What == model.PublishSent && step.Worker == e.writer
	})
}

// isSentByRelay reports whether another process than its writer has sent the event.
func (e *outboxEvent) isSentByRelay() bool {
	return slices.ContainsFunc(e.ofLoop, func(step model.DeliveryEvent) bool {
		return step.What == model.PublishSent && step.Worker != e.writer
	})
}

// writerTrace returns what the writer of an event did for it.
func (j relayJudge) writerTrace(e *outboxEvent) trace {
	ofEvent := trace{steps: j.told()[e.number]}
	return trace{steps: ofEvent.where(func(step *ToldEvent) bool { return step.Worker == e.writer })}
}

// relayTrace returns what the relays did. Their requests belong to no event.
func (j relayJudge) relayTrace() trace { return trace{steps: j.told()[0]} }

// outboxWrites returns the kept writes of a writer to a table that the relay reads.
func (j relayJudge) outboxWrites(e *outboxEvent) []ToldEvent {
	return j.writerTrace(e).where(func(write *ToldEvent) bool { return write.isChange() && j.polls(write.table()) })
}

func (j relayJudge) hasOutboxWrite(e *outboxEvent) bool { return j.outboxWrites(e) != nil }

// polls reports whether a request of a relay names the table.
func (j relayJudge) polls(table string) bool {
	if _, isKnown := j.isPolled[table]; !isKnown {
		j.isPolled[table] = slices.ContainsFunc(j.relayTrace().requests(), func(poll ToldEvent) bool { return poll.hasWord(table) })
	}
	return j.isPolled[table]
}

func (j relayJudge) adviseOnPhantom(e *outboxEvent) advice {
	stray, isStray := j.writerTrace(e).strayWrite()
	switch {
	case e.isSentByWriter():
		return shows("The writer published the event itself.").so(remedyOutbox)
	case isStray && slices.ContainsFunc(j.outboxWrites(e), func(write ToldEvent) bool { return write.At == stray.At }):
		return strayAdvice(stray)
	case j.hasOutboxWrite(e):
		return shows("%s was kept, and the business change was not.", j.outboxWrites(e)[0].quotedRequest()).
			so("Write the outbox row in the transaction of the business change.")
	}
	return advice{}
}

func (j relayJudge) adviseOnOrder(e, later *outboxEvent) advice {
	sent, _ := e.first(model.PublishSent)
	laterSent, _ := later.first(model.PublishSent)
	switch {
	case e.has(model.PublishRefused):
		return shows("The broker had refused %s.", e).so("After a failed publish, hold back the later events of its key.")
	case sent.Worker != laterSent.Worker:
		return shows("Two processes published the events of one key.").
			so("Let one relay work at a time, or take only the oldest unpublished event of each key.")
	}
	return remedy("Read the rows in the order of a sequence, and publish an event only after the broker has acknowledged the earlier ones of its key.")
}

// isPassed reports whether the relay seems to have skipped the event: no fault hit it, and the relay has published another event
// whose write began later and committed earlier.
func (j relayJudge) isPassed(e *outboxEvent) bool {
	if e.has(model.WorkerCrashed, model.PublishRefused, model.PublishSent) {
		return false
	}
	if slices.ContainsFunc(j.events, (*outboxEvent).isSentByWriter) {
		return false
	}
	return slices.ContainsFunc(j.events, func(other *outboxEvent) bool {
		beganLater := other.lines[model.Delivered] > e.lines[model.Delivered]
		return beganLater && len(other.copies) > 0 && other.lines[model.EventCommitted] < e.lines[model.EventCommitted]
	})
}

func (j relayJudge) adviseOnMissing(e *outboxEvent) advice {
	crash, crashed := e.first(model.WorkerCrashed)
	rows := j.outboxWrites(e)
	hasOutbox := slices.ContainsFunc(j.events, func(other *outboxEvent) bool { return other.isSentByRelay() || j.hasOutboxWrite(other) })
	writersSend := slices.ContainsFunc(j.events, (*outboxEvent).isSentByWriter)
	writerCrashed := crashed && crash.Worker == e.writer
	relayCrashed := crashed && crash.Worker != e.writer
	switch {
	case j.isPassed(e):
		return shows("A later row became visible first and was published, and the relay never sent this one.").
			so("A cursor on a sequence or a timestamp passes such a row. Mark each row, or read only below the oldest open transaction.")
	case writersSend && !hasOutbox:
		return shows("Only the writers publish, and they write no table that the relay reads.").so(remedyOutbox)
	case writersSend && len(rows) == 1 && !e.isSentByRelay():
		return shows("%s was kept, its writer did not get the event to the broker, and the relay never sent it.", rows[0].quotedRequest()).
			so("Let the relay take each row that is not published, also one whose writer stopped right after its commit.")
	case rows == nil && writerCrashed && slices.ContainsFunc(j.events, j.hasOutboxWrite):
		return shows("The writer crashed after its commit, and had no row in the relay's table yet.").
			so("Write the outbox row in the transaction of the business change.")
	case e.has(model.PublishRefused) && e.isSentByRelay() && !crashed:
		return shows("The broker refused the event, and no later attempt delivered it.").
			so("Retry without a limit, and take a row out of the outbox only after the broker has acknowledged its message. " +
				"Tell the kit of a deliberate limit with DeadLetters.")
	case relayCrashed && j.relayTrace().changedData():
		return shows("The relay crashed at the event, and no later attempt delivered it.").
			so("Mark or delete a row only after the broker has acknowledged its message. Let a claim expire.")
	case e.has(model.PublishSent):
		return shows("The event was sent, but the broker did not keep it.")
	}
	return shows("No process sent the event.")
}
