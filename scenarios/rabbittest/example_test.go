package rabbittest_test

import (
	"context"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

// The loop declares its queue, and acknowledges after the work. Without an inbox it may repeat an effect, so the test says
// AtLeastOnce. LoopWith adds a database.
func Example() {
	// Paste this file, and rename testConsumeLoop to TestConsumeLoop, so that go test runs it.
}

func testConsumeLoop(t *testing.T) {
	scenarios.Test(t, rabbittest.Loop(t, func(ctx context.Context, env rabbittest.Env) error {
		conn, err := amqp.Dial(env.URL)
		if err != nil {
			return err
		}
		defer conn.Close() // requeues what was not acknowledged
		channel, err := conn.Channel()
		if err != nil {
			return err
		}
		const durable = true
		if _, err := channel.QueueDeclare(env.Queue, durable, false, false, false, nil); err != nil {
			return err
		}
		deliveries, err := channel.ConsumeWithContext(ctx, env.Queue, "", false, false, false, false, nil)
		if err != nil {
			return err
		}
		for d := range deliveries {
			if err := env.Apply(ctx, d.Body); err != nil { // in place of your work
				return err
			}
			if err := d.Ack(false); err != nil {
				return err
			}
		}
		return nil
	}), scenarios.AtLeastOnce())
}
