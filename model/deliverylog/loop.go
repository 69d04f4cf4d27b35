package deliverylog

import "slices"

// The steps that only the log of a consume loop has.
const (
	Published Step = "published" // one for each copy of a message.

	OffsetCommitted Step = "offset-committed" // a commit has passed the message; Offset is the last one that it covers
	RefusedCommit   Step = "commit-refused"   // the same for a commit that got an error
	UnseenCommit    Step = "commit-unseen"    // the commit succeeded, and its reply was lost
	CommittedEarly  Step = "committed-early"  // the group had committed Offset before a message was published there
	CommittedBack   Step = "committed-back"   // a commit has moved the group back to Offset
	OffsetsReset    Step = "offsets-reset"    // the group begins again at Offset
	SessionOver     Step = "session-over"     // the broker takes the worker for dead
	Rebalance       Step = "rebalance"        // the broker tells the worker to join its group again
	TopicMissing    Step = "topic-missing"    // the worker has asked for the topic that Detail names, which does not exist
	LoopStarted     Step = "loop-started"
	LoopReturned    Step = "loop-returned" // by itself, or because its context has ended
	BrokerDisturbed Step = "broker-disturbed"
	LoopPanicked    Step = "loop-panicked" // the kit's panic was not recovered, and ended the loop
	NeverWorks      Step = "never-works"   // no loop can handle the message; Detail says why
	LoopStalled     Step = "loop-stalled"  // nothing was broken, and the message waited for the recovery time, which is Detail
	BrokerSaw       Step = "broker-saw"    // Detail is what the broker knew of the worker at that time

	// The end of the plan, for each copy of a message without an effect.
	EndsPassed    Step = "ends-passed"    // it lies before the committed offset: nobody reads it again
	EndsWaiting   Step = "ends-waiting"   // it lies behind the committed offset
	EndsElsewhere Step = "ends-elsewhere" // it is in another topic, which Detail names
	EndsRepeated  Step = "ends-repeated"  // the topic that Detail names holds it at least [ManyCopies] times
	EndsRetried   Step = "ends-retried"   // its copies in the topic that Detail names were under way, and are finished
	EndsUnclear   Step = "ends-unclear"   // it may be in the topic that Detail names, because nobody can read what is there
	EndsDropped   Step = "ends-dropped"   // the broker delivers it no more, because it came too often; Detail says how often

	// Facts about the loop.
	NeverCommits  Step = "never-commits" // its group has no offset
	MayRepeat     Step = "may-repeat"    // the team accepts repeated effects
	AcksMessages  Step = "acks-messages" // the broker acknowledges single messages; offsets are their numbers in the stream
	KeepsOrder    Step = "keeps-order"   // the team wants the effects of one key in their order; Detail of Published is the key
	StopsCleanly  Step = "stops-cleanly" // the team wants no repeated effect after an orderly stop
	MaySkip       Step = "may-skip"      // the team accepts that the loop drops a message after its retries
	WordsOfBroker Step = "broker-words"  // see [BrokerWords]
)

// ManyCopies is more than a loop writes after a rebalance or two.
const ManyCopies = 3

// EndOfTest is the detail of a step by which the kit ends the loops.
const EndOfTest = "end of the test"

func loopSteps() []Step {
	return []Step{
		Published, OffsetCommitted, RefusedCommit, UnseenCommit, CommittedEarly, CommittedBack, OffsetsReset, SessionOver, LoopStarted, LoopReturned,
		BrokerDisturbed, EndsPassed, EndsWaiting, EndsElsewhere, EndsRepeated, EndsRetried, EndsUnclear, EndsDropped, NeverCommits, MayRepeat,
		AcksMessages, KeepsOrder, LoopPanicked, NeverWorks, LoopStalled, BrokerSaw, StopsCleanly, MaySkip, WordsOfBroker, Rebalance,
		TopicMissing,
	}
}

// HasOffset reports whether such an event has a partition and an offset.
func (s Step) HasOffset() bool {
	return slices.Contains([]Step{Published, OffsetCommitted, RefusedCommit, UnseenCommit, CommittedEarly, CommittedBack, OffsetsReset, EndsPassed, EndsWaiting, EndsPublished}, s)
}

// OfWorker reports whether such an event of a consume loop concerns everything that its worker does.
func (s Step) OfWorker() bool {
	return slices.Contains([]Step{WorkerCrashed, ContextEnded, SessionOver, LoopStarted, LoopReturned, BrokerDisturbed, BrokerSaw, CommittedBack, CallRefused}, s)
}

// OfLoop reports whether the log belongs to a consume loop, and not to a handler.
func (l *Log) OfLoop() bool {
	return len(l.Events) > 0 && (l.Events[0].What == Published || l.Events[0].What == LoopStarted)
}

// Has reports whether such a step is in the log.
func (l *Log) Has(s Step) bool {
	return slices.ContainsFunc(l.Events, func(e Event) bool { return e.What == s })
}
