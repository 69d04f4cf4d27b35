package adapters

import "context"

// Event is what the test of an outbox relay asks the team's code to write. The published message must hold ID: in its body, its key
// or a header.
type Event struct {
	ID   string // a UUID, unless the test has the option IDs
	Key  string // a UUID that several events share, such as the id of an aggregate
	Body []byte // JSON with the ID, for a writer that takes any payload
	_    struct{}
}

// Writer writes one event, in one transaction with the business change.
type Writer func(context.Context, Event) error

// Publication is a message that a consumer could read.
type Publication struct {
	Topic     string // or the stream, or the queue
	Partition int
	Key, Body []byte
	Headers   map[string]string
	_         struct{}
}

// Recorder is implemented by a [Broker] to which a relay can publish.
type Recorder interface {
	// Published returns all messages, in the order of each partition. It consumes none.
	Published(ctx context.Context) ([]Publication, error)
}

// PublishHook decides about one message before the broker sees it. content has its body, key and headers, in any framing.
// The hook may wait, and may cut the proxy.
//
//   - If refuse is true, the broker does not store the message. The client gets an error if it waits for an answer.
//   - If loseAck is not nil, the broker gets the message, loseAck runs, and the connection ends in place of the answer.
type PublishHook = func(content []byte) (refuse bool, loseAck func())

// Interceptor is implemented by a [BrokerProxy] that can break what its instance publishes.
type Interceptor interface {
	OnPublish(PublishHook)
	// PublishTrouble says in a sentence why the broker may have no message of the instance. It is empty if the proxy knows no
	// reason.
	PublishTrouble() string
}
