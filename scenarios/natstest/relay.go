package natstest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
)

// Relay returns a harness for an outbox relay between a database and NATS JetStream. write commits one event, and run is one
// instance of the relay. An event is published once a stream holds it.
func Relay[DB any](t testing.TB, d scenarios.Database[DB], write func(ctx context.Context, env Env, db DB, e scenarios.Event) error,
	run func(ctx context.Context, env Env, db DB) error, options ...Option,
) scenarios.Harness {
	t.Helper()
	return d.Relay(t.Name(), loopOf(options), envOf, write, run)
}

func (b *broker) Published(ctx context.Context) (published []adapters.Publication, err error) {
	streams := b.nats.JetStream.ListStreams(ctx)
	for info := range streams.Info() {
		name := info.Config.Name
		stream, err := b.nats.JetStream.Stream(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("natstest: stream %s: %w", name, err)
		}
		if strings.HasPrefix(name, "KV_") {
			continue // the stream of a key-value bucket
		}
		for sequence := max(1, info.State.FirstSeq); sequence <= info.State.LastSeq; sequence++ {
			m, err := stream.GetMsg(ctx, sequence)
			if errors.Is(err, jetstream.ErrMsgNotFound) {
				continue // deleted
			}
			if err != nil {
				return nil, fmt.Errorf("natstest: message %d of the stream %s: %w", sequence, name, err)
			}
			p := adapters.Publication{
				Topic:   strings.Replace(name, b.stream, b.shownStream, 1),
				Key:     []byte(m.Subject),
				Body:    m.Data,
				Headers: map[string]string{},
			}
			for header := range m.Header {
				p.Headers[header] = m.Header.Get(header)
			}
			published = append(published, p)
		}
	}
	return published, streams.Err()
}

func (c *client) PublishTrouble() string {
	if _, isNATS := c.Used(); !isNATS {
		return c.Trouble()
	}
	if subject := c.LastSubject(); subject != "" {
		return fmt.Sprintf("it publishes to the subject %q, and the stream takes %q; give it your subjects with the option natstest.Stream",
			subject, c.broker.subjects)
	}
	return ""
}
