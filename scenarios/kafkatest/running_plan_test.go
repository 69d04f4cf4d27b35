package kafkatest_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

func TestRunningPlanIsOnDisk(t *testing.T) {
	t.Parallel()
	testharness.WantRunningPlan(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group), kgo.DisableAutoCommit())
		if err != nil {
			return err
		}
		defer client.Close()
		for {
			fetches := client.PollRecords(ctx, 1)
			if err := fetches.Err(); err != nil {
				return err
			}
			record := fetches.Records()[0]
			if err := env.Apply(ctx, record.Value); err != nil {
				return err
			}
			if err := client.CommitRecords(ctx, record); err != nil {
				return err
			}
		}
	}), scenarios.AtLeastOnce())
}
