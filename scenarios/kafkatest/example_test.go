package kafkatest_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// The loop commits after the work. Without an inbox it may repeat an effect, so the test says AtLeastOnce. LoopWith adds a
// database.
func Example() {
	// Paste this file, and rename testConsumeLoop to TestConsumeLoop, so that go test runs it.
}

func testConsumeLoop(t *testing.T) {
	scenarios.Test(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group),
			kgo.DisableAutoCommit())
		if err != nil {
			return err
		}
		defer client.Close()
		for {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return err
			}
			for _, record := range fetches.Records() {
				if err := env.Apply(ctx, record.Value); err != nil { // in place of your work
					return err // the next start begins at the last commit
				}
			}
			if err := client.CommitRecords(ctx, fetches.Records()...); err != nil {
				return err
			}
		}
	}), scenarios.AtLeastOnce())
}
