package adapters

import "context"

// BrokerFault is one way in which a broker breaks. The kit plays a scene for each, and draws them in random plans.
type BrokerFault struct {
	// Name identifies the fault in plans. It consists of lower-case words with hyphens.
	Name Disturbance
	// Title completes the sentence "When …, the message was lost", in the broker's words: "the channel was closed".
	Title string
	// Inject breaks the broker while an instance handles a message of a partition. It returns [errors.ErrUnsupported] if this
	// server does not allow the fault. If the fault waits for traffic, hit reports whether some came; otherwise hit is nil.
	//
	// It is nil for the faults below, which the kit injects itself.
	Inject func(ctx context.Context, instance BrokerProxy, partition int) (hit func() bool, err error)

	Redelivers    bool // the instance loses its unacknowledged messages, and they come again
	HitsWrites    bool // it breaks a message that the loop publishes, so its scene makes the loop write a dead letter
	TwoPartitions bool // its scene needs messages in a second partition
	_             struct{}
}

// The faults that the kit injects itself, if [Loop].Faults lists them.
const (
	CommitRefused   Disturbance = "commit-refused"    // by [RefuseCommit]
	CommitReplyLost Disturbance = "commit-reply-lost" // by [LoseCommitReply]
	SessionOver     Disturbance = "session-over"      // by [BrokerProxy].Expire
	TakenOver       Disturbance = "taken-over"        // the same, and a new instance gets the message that the old one still handles
	OffsetsReset    Disturbance = "offsets-reset"     // by [Broker].Rewind
)

// Outgoing is a message that the kit publishes.
type Outgoing struct {
	ID        string
	Partition int
	Key, Body []byte
	Headers   map[string]string
	_         struct{}
}

// Redeliverer is implemented by a [BrokerProxy] whose broker repeats an unacknowledged message after a timeout.
type Redeliverer interface {
	// Redeliver lets that timeout run out now, and reports whether the instance had such a message.
	Redeliver(ctx context.Context) (bool, error)
}

// Flusher is implemented by a [BrokerProxy] whose clients do not wait for the reply to an acknowledgement.
type Flusher interface {
	// Flush waits until the broker has everything that the instance sent before its loop returned.
	Flush(ctx context.Context)
}
