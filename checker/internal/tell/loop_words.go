package tell

import (
	"github.com/effectonce/effectonce/model"
)

// Terms are the words for a consume loop. A loop commits offsets or acknowledges single messages, and its log has the broker's own
// words for the rest.
type Terms struct {
	model.BrokerWords
	Offset, Commit, CommitOffset string
}

// TermsOf returns the words for the loop of a log.
func TermsOf(l *model.DeliveryLog) Terms {
	if l.Has(model.AcksMessages) {
		neutral := model.BrokerWords{
			Topic:        "stream",
			SessionOver:  "its ack timeout runs out",
			AfterFailure: "An acknowledged message never comes again. After an error, give it back to the broker.",
			TooEarly:     "Acknowledge after the work.",
			WithLater:    "This ack also ends all earlier messages. Acknowledge each message by itself.",
			GivenUp:      "Keep the message as a dead letter at its last delivery, or remove the limit on deliveries.",
		}
		return Terms{BrokerWords: l.Words(neutral), Offset: "message", Commit: "acknowledge", CommitOffset: "acknowledge it"}
	}
	neutral := model.BrokerWords{
		Topic:       "topic",
		SessionOver: "its session runs out",
		AfterFailure: "An error does not bring a message back: the next commit passes it. " +
			"End the loop at the error, retry the message, or move it to a dead-letter topic before the next one. " +
			"A retry must not take the failed attempt for a finished one.",
		TooEarly:  "Commit only what the handler has finished. Auto-commit comes too early, and so does a commit of the newest message that was read.",
		WithLater: "A commit covers all smaller offsets of its partition, so commit in order. Commit only up to the smallest offset that has not succeeded yet.",
		TooHigh:   "Commit the offset of the next message, and no higher one. Some clients add one by themselves.",
	}
	return Terms{BrokerWords: l.Words(neutral), Offset: "offset", Commit: "commit", CommitOffset: "commit its offset"}
}

// loopWords says in a few words what each step of a consume loop is.
func loopWords(l *model.DeliveryLog) map[model.DeliveryStep]string {
	t := TermsOf(l)
	words := map[model.DeliveryStep]string{
		model.Published:       t.Offset + " %d is published",
		model.OffsetCommitted: "commits past offset %d",
		model.RefusedCommit:   "its commit past offset %d is refused",
		model.UnseenCommit:    "commits past offset %d, but the reply is lost",
		model.CommittedEarly:  "offset %d had been committed before",
		model.CommittedBack:   "commits offset %d: the group moves BACK",
		model.OffsetsReset:    "the group begins again at offset %d",
		model.SessionOver:     t.SessionOver,
		model.Rebalance:       "learns of a rebalance",
		model.TopicMissing:    "asks for a topic that does not exist",
		model.LoopStarted:     "the loop starts",
		model.LoopReturned:    "the loop returns",
		model.LoopPanicked:    "THE PANIC ENDS THE LOOP",
		model.BrokerDisturbed: "the broker",
		model.BrokerSaw:       "the broker sees",
		model.NeverWorks:      "the message is bad",
		model.LoopStalled:     "the message has waited for the recovery time",
		model.EndsPassed:      "in the end, offset %d lies before the committed offset",
		model.EndsWaiting:     "in the end, " + t.Offset + " %d still waits",
		model.EndsElsewhere:   "in the end, the message is in another " + t.Topic,
		model.EndsRepeated:    "in the end, the message is in another " + t.Topic + " several times",
		model.EndsRetried:     "in the end, no copy waits any more in the " + t.Topic,
		model.EndsUnclear:     "in the end, the message may be in another " + t.Topic,
		model.EndsDropped:     "the server gives the message up",
	}
	if l.Has(model.AcksMessages) {
		words[model.OffsetCommitted] = "message %d is acknowledged"
		words[model.RefusedCommit] = "the ack of message %d is lost"
		words[model.UnseenCommit] = "message %d is acknowledged, and the connection breaks"
		words[model.OffsetsReset] = "the consumer is reset to message %d"
		words[model.EndsPassed] = "in the end, message %d counts as done"
	}
	return words
}
