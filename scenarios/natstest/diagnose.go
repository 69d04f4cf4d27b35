package natstest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// lookupTimeout limits a query about the stream and its consumers. It is short, because the server is in this process.
const lookupTimeout = 5 * time.Second

func (c *client) Trouble() string {
	connections, isNATS := c.Used()
	switch {
	case connections == 0:
		return "it has never connected to the server of this test; use env.URL"
	case !isNATS:
		return "it has connected to the server of this test, but not spoken NATS; the server has neither TLS nor a login"
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	stream, err := c.broker.nats.JetStream.Stream(ctx, c.broker.stream)
	if err != nil {
		return fmt.Sprintf("the stream of this test is gone: %v", err)
	}
	consumers := consumersOf(ctx, stream)
	if len(consumers) == 0 {
		return fmt.Sprintf("it has made no JetStream consumer for the stream %q, in which the messages of this test are; use env.Stream and env.Consumer",
			c.broker.stream)
	}
	for _, found := range consumers {
		if found.Name == c.broker.consumer {
			return c.broker.diagnoseConsumer(found, stream.CachedInfo())
		}
	}
	return fmt.Sprintf("it has made the consumer %q, and the kit follows the one with the durable name %q; use env.Consumer, or the option natstest.Consumer",
		consumers[0].Name, c.broker.consumer)
}

func (c *client) Received() string {
	if first := c.Connection.Received(); first > 0 {
		return fmt.Sprintf("message %d", first)
	}
	return ""
}

func (b *broker) diagnoseConsumer(c *jetstream.ConsumerInfo, stream *jetstream.StreamInfo) string {
	policy := c.Config.DeliverPolicy
	hasOlderMessages := stream.State.Msgs > 0 && stream.State.FirstTime.Before(c.Created)
	if policy != jetstream.DeliverAllPolicy && hasOlderMessages {
		return fmt.Sprintf("its consumer has the DeliverPolicy %q, and the messages of this test are published before it exists; use DeliverAllPolicy in the test, or the option natstest.Stream",
			policy)
	}
	for _, subject := range b.published() {
		if !reads(c, subject) {
			return fmt.Sprintf("its consumer filters by the subject %q, and a message of this test has %q; use env.Subject, or the option natstest.Subject",
				strings.Join(filtersOf(c), ", "), subject)
		}
	}
	return ""
}
