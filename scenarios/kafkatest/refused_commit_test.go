package kafkatest_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// After REBALANCE_IN_PROGRESS, a loop may rely on a rebalance.
func TestRefusedCommitAnnouncesNoRebalance(t *testing.T) {
	var timedOut atomic.Bool
	h := kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group), kgo.DisableAutoCommit())
		if err != nil {
			return err
		}
		defer client.Close()
		for err == nil {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return err
			}
			for _, record := range fetches.Records() {
				if err := env.Apply(ctx, record.Value); err != nil {
					return err
				}
			}
			err = client.CommitRecords(ctx, fetches.Records()...)
		}
		if errors.Is(err, kerr.RequestTimedOut) {
			timedOut.Store(true)
		}
		return err
	})
	r, err := testharness.Run(t, h, scenarios.AtLeastOnce(), testharness.OnlyScenes("a commit was refused"))
	testharness.WantOutcome(t, "pass", r, err)
	if !timedOut.Load() {
		t.Error("no commit got REQUEST_TIMED_OUT")
	}
}
