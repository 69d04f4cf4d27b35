package deliverylog

// The steps that only the log of an outbox relay has. There a message is an event, a worker is a process that writes or relays, and
// [Delivered] begins the write of an event, with its key as Detail.
const (
	RelayTested Step = "relay-tested" // the first step of such a log

	EventCommitted Step = "event-committed"
	PublishSent    Step = "publish-sent"
	PublishHeld    Step = "publish-held"
	PublishRefused Step = "publish-refused"
	PublishUnseen  Step = "publish-unseen" // the broker got it, and its ack was lost
	// PublishedOnAndOn says that the relay still sent a published event after the recovery time, which is Detail.
	PublishedOnAndOn Step = "published-on-and-on"

	// The end of the plan, for each copy of an event at the broker.
	EndsPublished Step = "ends-published" // Detail is the topic; Offset counts the messages of the partition
	PublishedAs   Step = "published-as"   // an id of the copy in the step before, as name=value
)

func relaySteps() []Step {
	return []Step{
		RelayTested, EventCommitted, PublishSent, PublishHeld, PublishRefused, PublishUnseen, PublishedOnAndOn, EndsPublished, PublishedAs,
	}
}

// OfRelay reports whether the log belongs to an outbox relay.
func (l *Log) OfRelay() bool { return len(l.Events) > 0 && l.Events[0].What == RelayTested }
