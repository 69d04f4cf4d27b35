package advise

import (
	"fmt"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file finds out how a consume loop lost a message: which commit passed it, and how far its handling was.

// A commit passes a message if the group resumes behind that message. The event EndsPassed has the offset of such a message.

// HowLost tells which commit has passed a lost message, and what its consumer was doing with it. Kafka commits the offset of the next
// message, so "committed offset 3" would be ambiguous. The sentence says "committed past offset 2" instead.
func (j *Loop) HowLost(m *messagelog.Message) (sentence string, found Advice) {
	own, _ := m.Last(deliverylog.EndsPassed)
	commit, isPassed := m.Passing(own.Partition, own.Offset)
	if !isPassed && m.Has(deliverylog.CommittedEarly) {
		return fmt.Sprintf("the loop had committed past offset %d before it was even published", own.Offset), Remedy(j.TooHigh)
	} else if !isPassed {
		return fmt.Sprintf("offset %d lies before the committed offset, but its effect never happened", own.Offset), Advice{}
	}
	now, isOwn := m.ProgressAt(commit), commit.Offset == own.Offset
	sentence = fmt.Sprintf("the loop committed past offset %d, which %s", own.Offset, now.Words())
	switch {
	case isOwn && now == messagelog.AtWork && m.CameAgain(commit.At):
		sentence = fmt.Sprintf("offset %d came again, and the loop committed past it without its effect", own.Offset)
	case isOwn && now == messagelog.Unread && isSkipped(m, j.Log, commit):
		sentence = fmt.Sprintf("the loop committed past offset %d, but never handled it", own.Offset)
	case now == messagelog.AtWork || now == messagelog.Unread:
		sentence += fateAfter(m, j.Log, commit)
	}
	return sentence, j.adviseOnCommit(m, commit, isOwn)
}

// HowAcked tells which ack has ended a lost message, and what its consumer was doing with it.
func (j *Loop) HowAcked(m *messagelog.Message) (sentence string, found Advice) {
	own, _ := m.Last(deliverylog.EndsPassed)
	ack, isAcked := m.Passing(own.Partition, own.Offset)
	if !isAcked {
		return fmt.Sprintf("message %d counts as done, but its effect never happened", own.Offset), Shows("The kit saw no ack for it.")
	}
	then, verb := fateAfter(m, j.Log, ack), "acknowledged"
	if ack.Detail != "" {
		verb = "ended by " + ack.Detail
	}
	now := m.ProgressAt(ack)
	if now == messagelog.HadFail {
		then = "" // its handling was over
	}
	switch {
	case ack.Offset != own.Offset:
		return fmt.Sprintf("message %d was %s, and message %d with it, which %s%s", ack.Offset, verb, own.Offset, now.Words(), then), Remedy(j.WithLater)
	case now == messagelog.HadFail:
		sentence = fmt.Sprintf("message %d was %s although it had failed, and no later attempt was seen", own.Offset, verb)
	case now == messagelog.AtWork && m.CameAgain(ack.At):
		sentence = fmt.Sprintf("message %d came again, and was %s without its effect", own.Offset, verb)
	default:
		sentence = fmt.Sprintf("message %d was %s before its work was done%s", own.Offset, verb, then)
	}
	const isOwn = true // the ack of another message has returned above
	return sentence, j.adviseOnCommit(m, ack, isOwn)
}

// isSkipped reports whether the loop has committed a message and never begun it, although its consumer ran until the test ended.
func isSkipped(m *messagelog.Message, l *deliverylog.Log, commit deliverylog.Event) bool {
	for _, e := range l.Events {
		endsWorker := e.What == deliverylog.WorkerCrashed || e.What == deliverylog.ContextEnded
		if endsWorker && e.Worker == commit.Worker && e.At >= commit.At {
			return e.Detail == deliverylog.EndOfTest && !m.Has(deliverylog.Delivered)
		}
	}
	return false
}

// fateAfter says what ended the handling of a message after a commit had passed it.
func fateAfter(m *messagelog.Message, l *deliverylog.Log, commit deliverylog.Event) string {
	for _, e := range l.Events {
		concernsMessage := e.Message == m.Number || e.What.OfWorker() // such as a crash
		if e.At < commit.At || !concernsMessage {
			continue
		}
		switch {
		case e.Detail == deliverylog.EndOfTest:
			return ", and then the consumer was stopped"
		case isOneOf(e.What, deliverylog.EffectFails, deliverylog.HandlerError, deliverylog.ServerError, deliverylog.LostRequest):
			return ", and then it failed"
		case e.What == deliverylog.WorkerCrashed:
			return ", and then the consumer crashed"
		case e.What == deliverylog.ContextEnded:
			return ", and then the consumer was asked to end"
		}
	}
	return ""
}

// WasPassedBeforeWork reports whether the loop began a message only after a commit had passed it.
func WasPassedBeforeWork(m *messagelog.Message) bool {
	own, _ := m.Last(deliverylog.EndsPassed)
	commit, isPassed := m.Passing(own.Partition, own.Offset)
	return isPassed && m.ProgressAt(commit) == messagelog.Unread && m.Has(deliverylog.Delivered)
}

// HowCopyEnded tells of a message that the loop has published again as a retry, and whose last such copy ended without the effect. It
// blames no single step, because the log lacks the acknowledgements of copies.
func (j *Loop) HowCopyEnded(m *messagelog.Message) (string, Advice) {
	retried, _ := m.Last(deliverylog.EndsRetried)
	return fmt.Sprintf("%s went through the %s %q, and its last copy ended without the effect", j.Name(m), j.Topic, retried.Detail),
		Shows("The kit killed the loop once no copy was left at the broker, as a crash may do. A retry that only the loop's memory had is lost then.").
			So("End a copy only after its effect, or once the broker has stored the next one. " +
				"Do not let your code or the broker take a retry for a duplicate.")
}
