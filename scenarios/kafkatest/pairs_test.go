package kafkatest_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// waitsBetweenTries allows a rebalance only when it is idle, or between two tries of a failed record.
func waitsBetweenTries(commitsAtRebalance bool) func(context.Context, kafkatest.Env) error {
	return func(ctx context.Context, env kafkatest.Env) error {
		var mu sync.Mutex
		var pending []*kgo.Record
		c, err := newClient(env, kgo.BlockRebalanceOnPoll(), kgo.OnPartitionsRevoked(func(_ context.Context, c *kgo.Client, _ map[string][]int32) {
			mu.Lock()
			defer mu.Unlock()
			if commitsAtRebalance && ctx.Err() == nil && c.CommitUncommittedOffsets(ctx) == nil {
				pending = nil
			}
		}))
		if err != nil {
			return err
		}
		defer c.CloseAllowingRebalance()
		work := func(polled []*kgo.Record) (isDone bool) {
			mu.Lock()
			defer mu.Unlock()
			for pending = append(pending, polled...); len(pending) > 0 && env.Apply(ctx, pending[0].Value) == nil; pending = pending[1:] {
				_ = c.CommitRecords(ctx, pending[0]) // the next commit covers it
			}
			return len(pending) == 0
		}
		for ctx.Err() == nil {
			isDone := work(c.PollFetches(ctx).Records())
			for c.AllowRebalance(); !isDone && ctx.Err() == nil; isDone = work(nil) {
				timeout.Pause(ctx, 20*time.Millisecond)
			}
		}
		return nil
	}
}

func TestFailureBesideRebalance(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	scenes := []scenarios.Option{scenarios.AtLeastOnce(), testharness.OnlyScenes("beside the fault")}
	expect(t, "LOST: When a message failed … beside the fault", kafkatest.Loop(t, waitsBetweenTries(true)), scenes...)
	expect(t, "pass", kafkatest.Loop(t, waitsBetweenTries(false)), scenes...)
}
