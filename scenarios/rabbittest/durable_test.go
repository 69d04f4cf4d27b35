package rabbittest_test

import (
	"context"
	"errors"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

func TestQueueHasToBeDurable(t *testing.T) {
	testlevel.CI(t, "it runs a loop on RabbitMQ")
	t.Parallel()
	declaresTransient := func(queue string) func(*amqp.Channel, string) error {
		return func(ch *amqp.Channel, _ string) error {
			_, err := ch.QueueDeclare(queue, false /* durable */, false, false, false, nil)
			return err
		}
	}
	repliesAndRejects := func(ctx context.Context, ch *amqp.Channel, d amqp.Delivery) error {
		err := ch.PublishWithContext(ctx, "", "replies", false, false, amqp.Publishing{Body: []byte("failed")})
		return errors.Join(err, reject(ctx, ch, d))
	}
	withDeadLetters := func(c consumer) consumer {
		more := c.more
		c.arguments = amqp.Table{"x-dead-letter-exchange": "dlx"}
		c.more = func(ch *amqp.Channel, queue string) error {
			return errors.Join(more(ch, queue), deadLetters("#")(ch, queue))
		}
		return c
	}
	taps := func(ch *amqp.Channel, _ string) error {
		tap, err := ch.QueueDeclare("", false /* durable */, false, true /* exclusive */, false, nil)
		if err != nil {
			return err
		}
		return ch.QueueBind(tap.Name, "#", "shop", false, nil)
	}
	for name, c := range map[string]struct {
		consumer
		want string
	}{
		"own queue": {consumer{transient: true}, `inconclusive … doubts: the queue "orders" is not durable`},
		"dead letters": {
			consumer{failed: reject, arguments: deadLettersTo("dead"), more: declaresTransient("dead")},
			`inconclusive … doubts: the queue "dead" is not durable`,
		},
		"replies": {withDeadLetters(consumer{failed: repliesAndRejects, more: declaresTransient("replies")}), "pass … exactly once"},
		"tap":     {withDeadLetters(consumer{failed: reject, more: taps}), "pass … exactly once"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, rabbittest.Loop(t, c.run), scenarios.AtLeastOnce(), testharness.OnlyScenes("three times"))
		})
	}
}
