package natstest_test

import (
	"context"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/natstest"
)

// The loop acknowledges after the work. Without an inbox it may repeat an effect, so the test says AtLeastOnce. LoopWith adds a
// database.
func Example() {
	// Paste this file, and rename testConsumeLoop to TestConsumeLoop, so that go test runs it.
}

func testConsumeLoop(t *testing.T) {
	scenarios.Test(t, natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		conn, err := nats.Connect(env.URL)
		if err != nil {
			return err
		}
		defer conn.Close()
		js, err := jetstream.New(conn)
		if err != nil {
			return err
		}
		consumer, err := js.CreateOrUpdateConsumer(ctx, env.Stream, jetstream.ConsumerConfig{Durable: env.Consumer})
		if err != nil {
			return err
		}
		consuming, err := consumer.Consume(func(m jetstream.Msg) {
			if env.Apply(ctx, m.Data()) == nil { // in place of your work
				_ = m.Ack() // without an ack, the message comes again after AckWait
			}
		})
		if err != nil {
			return err
		}
		defer consuming.Stop()
		<-ctx.Done()
		return nil
	}), scenarios.AtLeastOnce())
}
