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

// PublishHook decides about one message before the broker sees it. content has its body, key and headers, in any framing.
// The hook may wait, and may cut the proxy.
//
//   - If refuse is true, the broker does not store the message. The client gets an error if it waits for an answer.
//   - If loseAck is not nil, the broker gets the message, loseAck runs, and the connection ends in place of the answer.
type PublishHook = func(content []byte) (refuse bool, loseAck func())
