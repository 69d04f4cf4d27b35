package kafkatest

import (
	"context"
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Relay returns a harness for an outbox relay between a database and Kafka. write commits one event, and run is one instance of the
// relay. env.Topic has three partitions.
func Relay[DB any](t testing.TB, d scenarios.Database[DB], write func(ctx context.Context, env Env, db DB, e scenarios.Event) error,
	run func(ctx context.Context, env Env, db DB) error, options ...Option,
) scenarios.Harness {
	t.Helper()
	return d.Relay(t.Name(), loopOf(t, options), envOf, write, run)
}

const acksQuestion = "the relay publishes to the topic %q without acks=all, so a crash of the partition's leader loses events " +
	"that the outbox has marked as sent. Set RequiredAcks to kafka.RequireAll, sarama.WaitForAll or kgo.AllISRAcks()"

func (b *broker) Published(ctx context.Context) (published []adapters.Publication, err error) {
	topics, err := b.topics(ctx)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if isInternal(topic) {
			continue
		}
		if b.kafka.LacksAcks(topic) {
			interference.Of(ctx).Ask(note.NotDurable, fmt.Sprintf(acksQuestion, b.shown(topic)))
		}
		records, err := b.kafka.Records(ctx, topic)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			p := adapters.Publication{Topic: b.shown(topic), Partition: int(r.Partition), Key: r.Key, Body: r.Value, Headers: map[string]string{}}
			for _, h := range r.Headers {
				p.Headers[h.Key] = string(h.Value)
			}
			published = append(published, p)
		}
	}
	return published, nil
}

func (c *client) OnPublish(hook adapters.PublishHook) { c.connection.OnPublish(hook) }

func (c *client) PublishTrouble() string {
	if c.connection.NotKafka() != "" || c.connection.Requests() == 0 {
		return c.Trouble()
	}
	for _, topic := range c.connection.Asked() {
		if topic != c.broker.topic {
			return fmt.Sprintf("it looks for the topic %q; use env.Topic, or create the topic with the option kafkatest.Topic", topic)
		}
	}
	return ""
}
