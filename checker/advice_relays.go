package checker

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// This file says why a relay has published too much or too little.

const remedyOutbox = "No order of a publish and a commit is safe. Write the event to an outbox table in the transaction, and let only the relay publish it."

// isSentBy reports whether the event was sent by its writer, or else by a relay.
func (e *outboxEvent) isSentBy(writer bool) bool {
	return slices.ContainsFunc(e.ofLoop, func(step model.DeliveryEvent) bool {
		return step.What == model.PublishSent && step.Worker == e.writer == writer
	})
}

// trailOf returns the write of an event. With nil it returns what the relays did.
func (j relayJudge) trailOf(e *outboxEvent) trail {
	if e == nil {
		return trail{steps: j.told()[0]}
	}
	all := trail{steps: j.told()[e.number]}
	return trail{steps: all.where(func(step *ToldEvent) bool { return step.Worker == e.writer })}
}

// outboxWrites returns the kept writes of a writer to a table that the relay reads.
func (j relayJudge) outboxWrites(e *outboxEvent) []ToldEvent {
	return j.trailOf(e).where(func(write *ToldEvent) bool { return write.isChange() && j.polls(write.table()) })
}

func (j relayJudge) polls(table string) bool {
	if _, isKnown := j.isPolled[table]; !isKnown {
		j.isPolled[table] = slices.ContainsFunc(j.trailOf(nil).requests(), func(poll ToldEvent) bool { return poll.names(table) })
	}
	return j.isPolled[table]
}

func (j relayJudge) adviseOnPhantom(e *outboxEvent) advice {
	stray, isStray := j.trailOf(e).strayWrite()
	switch {
	case e.isSentBy(true):
		return shows("The writer published the event itself.").so(remedyOutbox)
	case isStray && slices.ContainsFunc(j.outboxWrites(e), func(write ToldEvent) bool { return write.At == stray.At }):
		return strayAdvice(stray)
	case j.outboxWrites(e) != nil:
		return shows("%s was kept, and the business change was not.", j.outboxWrites(e)[0].quotedRequest()).so("Write the outbox row in the transaction of the business change.")
	}
	return advice{}
}

func (j relayJudge) adviseOnOrder(e, later *outboxEvent) advice {
	one, _ := e.first(model.PublishSent)
	other, _ := later.first(model.PublishSent)
	switch {
	case e.has(model.PublishRefused):
		return shows("The broker had refused %s.", e).so("After a failed publish, hold back the later events of its key.")
	case one.Worker != other.Worker:
		return shows("Two processes published the events of one key.").so("Let one relay work at a time, or take only the oldest unpublished event of each key.")
	}
	return remedy("Read the rows in the order of a sequence, and publish an event only after the broker has acknowledged the earlier ones of its key.")
}

// isPassed reports whether nothing hindered the event, and the relay has published one that began later and committed earlier.
func (j relayJudge) isPassed(e *outboxEvent) bool {
	return !e.has(model.WorkerCrashed, model.PublishRefused, model.PublishSent) &&
		!slices.ContainsFunc(j.events, func(other *outboxEvent) bool { return other.isSentBy(true) }) &&
		slices.ContainsFunc(j.events, func(other *outboxEvent) bool {
			return other.lines[model.Delivered] > e.lines[model.Delivered] && len(other.copies) > 0 && other.lines[model.EventCommitted] < e.lines[model.EventCommitted]
		})
}

func (j relayJudge) adviseOnMissing(e *outboxEvent) advice {
	crash, crashed := e.first(model.WorkerCrashed)
	rows := j.outboxWrites(e)
	hasOutbox := slices.ContainsFunc(j.events, func(other *outboxEvent) bool { return other.isSentBy(false) || j.outboxWrites(other) != nil })
	writersSend := slices.ContainsFunc(j.events, func(other *outboxEvent) bool { return other.isSentBy(true) })
	switch {
	case j.isPassed(e):
		return shows("A later row became visible first and was published, and the relay never sent this one.").
			so("A cursor on a sequence or a timestamp passes such a row. Mark each row, or read only below the oldest open transaction.")
	case writersSend && !hasOutbox:
		return shows("Only the writers publish, and they write no table that the relay reads.").so(remedyOutbox)
	case writersSend && len(rows) == 1 && !e.isSentBy(false):
		return shows("%s was kept, its writer did not get the event to the broker, and the relay never sent it.", rows[0].quotedRequest()).
			so("Let the relay take each row that is not published, also one whose writer stopped right after its commit.")
	case rows == nil && crashed && crash.Worker == e.writer && slices.ContainsFunc(j.events, func(other *outboxEvent) bool { return j.outboxWrites(other) != nil }):
		return shows("The writer crashed after its commit, and had no row in the relay's table yet.").so("Write the outbox row in the transaction of the business change.")
	case e.has(model.PublishRefused) && e.isSentBy(false) && !crashed:
		return shows("The broker refused the event, and no later attempt delivered it.").
			so("Retry without a limit, and take a row out of the outbox only after the broker has acknowledged its message. Tell the kit of a deliberate limit with DeadLetters.")
	case crashed && crash.Worker != e.writer && j.trailOf(nil).changedData():
		return shows("The relay crashed at the event, and no later attempt delivered it.").
			so("Mark or delete a row only after the broker has acknowledged its message. Let a claim expire.")
	case e.has(model.PublishSent):
		return shows("The event was sent, but the broker did not keep it.")
	}
	return shows("No process sent the event.")
}
