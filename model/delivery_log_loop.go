package model

import "slices"

// The steps that only the log of a consume loop has.
const (
	Published DeliveryStep = "published" // one for each copy of a message.

	OffsetCommitted DeliveryStep = "offset-committed" // a commit has passed the message; Offset is the last one that it covers
	RefusedCommit   DeliveryStep = "commit-refused"   // the same for a commit that got an error
	UnseenCommit    DeliveryStep = "commit-unseen"    // the commit succeeded, and its reply was lost
	CommittedEarly  DeliveryStep = "committed-early"  // the group had committed Offset before a message was published there
	CommittedBack   DeliveryStep = "committed-back"   // a commit has moved the group back to Offset
	OffsetsReset    DeliveryStep = "offsets-reset"    // the group begins again at Offset
	SessionOver     DeliveryStep = "session-over"     // the broker takes the worker for dead
	Rebalance       DeliveryStep = "rebalance"        // the broker tells the worker to join its group again
	TopicMissing    DeliveryStep = "topic-missing"    // the worker has asked for the topic that Detail names, which does not exist
	LoopStarted     DeliveryStep = "loop-started"
	LoopReturned    DeliveryStep = "loop-returned" // by itself, or because its context has ended
	BrokerDisturbed DeliveryStep = "broker-disturbed"
	LoopPanicked    DeliveryStep = "loop-panicked" // the kit's panic was not recovered, and ended the loop
	NeverWorks      DeliveryStep = "never-works"   // no loop can handle the message; Detail says why
	LoopStalled     DeliveryStep = "loop-stalled"  // nothing was broken, and the message waited for the recovery time, which is Detail
	BrokerSaw       DeliveryStep = "broker-saw"    // Detail is what the broker knew of the worker at that time

	// The end of the plan, for each copy of a message without an effect.
	EndsPassed    DeliveryStep = "ends-passed"    // it lies before the committed offset: nobody reads it again
	EndsWaiting   DeliveryStep = "ends-waiting"   // it lies behind the committed offset
	EndsElsewhere DeliveryStep = "ends-elsewhere" // it is in another topic, which Detail names
	EndsRepeated  DeliveryStep = "ends-repeated"  // the topic that Detail names holds it at least [ManyCopies] times
	EndsRetried   DeliveryStep = "ends-retried"   // its copies in the topic that Detail names were under way, and are finished
	EndsUnclear   DeliveryStep = "ends-unclear"   // it may be in the topic that Detail names, because nobody can read what is there
	EndsDropped   DeliveryStep = "ends-dropped"   // the broker delivers it no more, because it came too often; Detail says how often

	// Facts about the loop.
	NeverCommits  DeliveryStep = "never-commits" // its group has no offset
	MayRepeat     DeliveryStep = "may-repeat"    // the team accepts repeated effects
	AcksMessages  DeliveryStep = "acks-messages" // the broker acknowledges single messages; offsets are their numbers in the stream
	KeepsOrder    DeliveryStep = "keeps-order"   // the team wants the effects of one key in their order; Detail of Published is the key
	StopsCleanly  DeliveryStep = "stops-cleanly" // the team wants no repeated effect after an orderly stop
	MaySkip       DeliveryStep = "may-skip"      // the team accepts that the loop drops a message after its retries
	WordsOfBroker DeliveryStep = "broker-words"  // see [BrokerWords]
)

// ManyCopies is more than a loop writes after a rebalance or two.
const ManyCopies = 3

// EndOfTest is the detail of a step by which the kit ends the loops.
const EndOfTest = "end of the test"

func loopSteps() []DeliveryStep {
	return []DeliveryStep{
		Published, OffsetCommitted, RefusedCommit, UnseenCommit, CommittedEarly, CommittedBack, OffsetsReset, SessionOver, LoopStarted, LoopReturned,
		BrokerDisturbed, EndsPassed, EndsWaiting, EndsElsewhere, EndsRepeated, EndsRetried, EndsUnclear, EndsDropped, NeverCommits, MayRepeat,
		AcksMessages, KeepsOrder, LoopPanicked, NeverWorks, LoopStalled, BrokerSaw, StopsCleanly, MaySkip, WordsOfBroker, Rebalance,
		TopicMissing,
	}
}

// HasOffset reports whether such an event has a partition and an offset.
func (s DeliveryStep) HasOffset() bool {
	return slices.Contains([]DeliveryStep{Published, OffsetCommitted, RefusedCommit, UnseenCommit, CommittedEarly, CommittedBack, OffsetsReset, EndsPassed, EndsWaiting, EndsPublished}, s)
}

// OfWorker reports whether such an event of a consume loop concerns everything that its worker does.
func (s DeliveryStep) OfWorker() bool {
	return slices.Contains([]DeliveryStep{WorkerCrashed, ContextEnded, SessionOver, LoopStarted, LoopReturned, BrokerDisturbed, BrokerSaw, CommittedBack, CallRefused}, s)
}

// OfLoop reports whether the log belongs to a consume loop, and not to a handler.
func (l *DeliveryLog) OfLoop() bool {
	return len(l.Events) > 0 && (l.Events[0].What == Published || l.Events[0].What == LoopStarted)
}

// Has reports whether such a step is in the log.
func (l *DeliveryLog) Has(s DeliveryStep) bool {
	return slices.ContainsFunc(l.Events, func(e DeliveryEvent) bool { return e.What == s })
}
