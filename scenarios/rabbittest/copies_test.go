package rabbittest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

func TestWhereFailedMessageEnds(t *testing.T) {
	testlevel.Long(t, "it waits for RabbitMQ in many scenes")
	t.Parallel()
	declares := func(queue string, arguments amqp.Table) func(*amqp.Channel, string) error {
		return func(ch *amqp.Channel, _ string) error {
			_, err := ch.QueueDeclare(queue, true, false, false, false, arguments)
			return err
		}
	}
	archives := func(ch *amqp.Channel, _ string) error {
		arguments := deadLettersTo("archive")
		arguments["x-message-ttl"] = int(time.Hour.Milliseconds())
		return errors.Join(declares("dead", arguments)(ch, ""), declares("archive", nil)(ch, ""))
	}
	quorum := func(arguments amqp.Table) amqp.Table {
		arguments["x-queue-type"], arguments["x-delivery-limit"] = "quorum", 20
		return arguments
	}
	rejects := consumer{failed: reject, arguments: deadLettersTo("dead")}
	for name, c := range map[string]struct {
		consumer
		reader       func(context.Context, rabbittest.Env, []byte) // of the dead letters
		scenes, want string
	}{
		"limit of 20": {consumer{arguments: quorum(amqp.Table{})}, nil, "delivery limit", "GIVEN UP … after 21 deliveries"},
		"limit of 20 with dead letters": {
			consumer{arguments: quorum(deadLettersTo("dead")), more: declares("dead", nil)}, nil, "delivery limit",
			"pass … scenes: nothing had failed; a message failed until its delivery limit",
		},
		"archive after an hour": {consumer{failed: reject, arguments: deadLettersTo("dead"), more: archives}, nil, "three times", "pass"},
		"dead letters for a second": {
			consumer{failed: reject, arguments: deadLettersTo("dead"), more: declares("dead", amqp.Table{"x-message-ttl": 1000})}, nil, "three times",
			"inconclusive … deletes a dead letter in dead after only 1s",
		},
		"dead letters for an hour": {
			consumer{failed: reject, arguments: deadLettersTo("dead"), more: declares("dead", amqp.Table{"x-message-ttl": 3_600_000})}, nil, "three times",
			"pass … exactly once",
		},
		"alert": {rejects, func(context.Context, rabbittest.Env, []byte) {}, "three times", "pass"},
		"one more try": {
			rejects, func(ctx context.Context, env rabbittest.Env, body []byte) { _ = env.Apply(ctx, body) }, "three times",
			`LOST … went through the queue "dead"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, rabbittest.Loop(t, func(ctx context.Context, env rabbittest.Env) error {
				loop := c.consumer
				if loop.failed == nil { // only a reject counts towards the limit on each version
					loop.failed = func(_ context.Context, _ *amqp.Channel, d amqp.Delivery) error { return d.Reject(true) }
				}
				if c.reader != nil {
					loop.more = readsDeadLetters(func(body []byte) { c.reader(ctx, env, body) })
				}
				return loop.run(ctx, env)
			}), scenarios.AtLeastOnce(), testharness.OnlyScenes(c.scenes))
		})
	}
}

func readsDeadLetters(read func(body []byte)) func(*amqp.Channel, string) error {
	return func(ch *amqp.Channel, _ string) error {
		if _, err := ch.QueueDeclare("dead", true, false, false, false, nil); err != nil {
			return err
		}
		deliveries, err := ch.Consume("dead", "", false, false, false, false, nil)
		if err != nil {
			return err
		}
		go func() {
			for d := range deliveries {
				read(d.Body)
				_ = d.Ack(false) // it comes again
			}
		}()
		return nil
	}
}
