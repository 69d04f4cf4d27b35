package rabbittest

import (
	"context"
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Relay returns a harness for an outbox relay between a database and RabbitMQ. write commits one event, and run is one instance of
// the relay. An event is published once it reaches a queue. If your consumers declare the queues, declare one with the option
// [Declare].
func Relay[DB any](t testing.TB, d scenarios.Database[DB], write func(ctx context.Context, env Env, db DB, e scenarios.Event) error,
	run func(ctx context.Context, env Env, db DB) error, options ...Option,
) scenarios.Harness {
	t.Helper()
	return d.Relay(t.Name(), loopOf(t, options), envOf, write, run)
}

const transientQuestion = "the relay publishes transient messages to the queue %q, so a restart of RabbitMQ loses events " +
	"that the outbox has marked as sent. Set DeliveryMode to amqp.Persistent"

func (b *broker) Published(ctx context.Context) (published []adapters.Publication, err error) {
	messages, err := b.space.Messages(ctx)
	for _, m := range messages {
		if m.InTransientQueue && !m.InTemporaryQueue { // a temporary queue only listens in
			interference.Of(ctx).Ask(note.NotDurable, fmt.Sprintf(queueQuestion, m.Queue))
		}
		if m.IsTransient {
			interference.Of(ctx).Ask(note.NotDurable, fmt.Sprintf(transientQuestion, m.Queue))
		}
		published = append(published, adapters.Publication{Topic: m.Queue, Key: []byte(m.Key), Body: m.Body, Headers: m.Headers})
	}
	return published, err
}

func (c *client) PublishTrouble() string {
	a := c.Activity()
	if problem := connectionProblem(a); problem != "" {
		return problem
	}
	if a.LastRoute == "" {
		return "" // it has not published yet
	}
	return "it publishes to " + a.LastRoute + ", and no queue is bound to that; declare one with the option rabbittest.Declare"
}
