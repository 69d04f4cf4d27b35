package tell

import "github.com/effectonce/effectonce/model/deliverylog"

// Terms are the words for a consume loop. A loop commits offsets or acknowledges single messages, and its log has the broker's own
// words for the rest.
type Terms struct {
	deliverylog.BrokerWords
	Offset, Commit, CommitOffset string
}

// TermsOf returns the words for the loop of a log.
func TermsOf(l *deliverylog.Log) Terms {
	if l.Has(deliverylog.AcksMessages) {
		neutral := deliverylog.BrokerWords{
			Topic:        "stream",
			SessionOver:  "its ack timeout runs out",
			AfterFailure: "An acknowledged message never comes again. After an error, give it back to the broker.",
			TooEarly:     "Acknowledge after the work.",
			WithLater:    "This ack also ends all earlier messages. Acknowledge each message by itself.",
			GivenUp:      "Keep the message as a dead letter at its last delivery, or remove the limit on deliveries.",
		}
		return Terms{BrokerWords: l.Words(neutral), Offset: "message", Commit: "acknowledge", CommitOffset: "acknowledge it"}
	}
	neutral := deliverylog.BrokerWords{
		Topic:       "topic",
		SessionOver: "misses the session timeout, and loses its partitions",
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
func loopWords(l *deliverylog.Log) map[deliverylog.Step]string {
	t := TermsOf(l)
	words := map[deliverylog.Step]string{
		deliverylog.Published:       t.Offset + " %d is published",
		deliverylog.OffsetCommitted: "commits past offset %d",
		deliverylog.RefusedCommit:   "its commit past offset %d is refused",
		deliverylog.UnseenCommit:    "commits past offset %d, but the reply is lost",
		deliverylog.CommittedEarly:  "offset %d had been committed before",
		deliverylog.CommittedBack:   "commits offset %d: the group moves BACK",
		deliverylog.OffsetsReset:    "the group begins again at offset %d",
		deliverylog.SessionOver:     t.SessionOver,
		deliverylog.Rebalance:       "learns of a rebalance",
		deliverylog.TopicMissing:    "asks for a topic that does not exist",
		deliverylog.LoopStarted:     "the loop starts",
		deliverylog.LoopReturned:    "the loop returns",
		deliverylog.LoopPanicked:    "THE PANIC ENDS THE LOOP",
		deliverylog.BrokerDisturbed: "the broker",
		deliverylog.BrokerSaw:       "the broker sees",
		deliverylog.NeverWorks:      "the message is bad",
		deliverylog.LoopStalled:     "the message has waited for the recovery time",
		deliverylog.EndsPassed:      "in the end, offset %d lies before the committed offset",
		deliverylog.EndsWaiting:     "in the end, " + t.Offset + " %d still waits",
		deliverylog.EndsElsewhere:   "in the end, the message is in another " + t.Topic,
		deliverylog.EndsRepeated:    "in the end, the message is in another " + t.Topic + " several times",
		deliverylog.EndsRetried:     "in the end, no copy waits any more in the " + t.Topic,
		deliverylog.EndsUnclear:     "in the end, the message may be in another " + t.Topic,
		deliverylog.EndsDropped:     "the server gives the message up",
	}
	if l.Has(deliverylog.AcksMessages) {
		words[deliverylog.OffsetCommitted] = "message %d is acknowledged"
		words[deliverylog.RefusedCommit] = "the ack of message %d is lost"
		words[deliverylog.UnseenCommit] = "message %d is acknowledged, and the connection breaks"
		words[deliverylog.OffsetsReset] = "the consumer is reset to message %d"
		words[deliverylog.EndsPassed] = "in the end, message %d counts as done"
	}
	return words
}
