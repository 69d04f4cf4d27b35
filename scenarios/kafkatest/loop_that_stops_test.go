package kafkatest_test

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// pausing is a loop that pauses the partition of a message that failed. It handles the message again when it resumes the partition.
func pausing(t *testing.T, resumes bool) scenarios.Harness {
	return kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group), kgo.DisableAutoCommit())
		if err != nil {
			return err
		}
		defer client.Close()
		var failed *kgo.Record
		for {
			pollCtx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			fetches := client.PollRecords(pollCtx, 1)
			cancel()
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if failed != nil && resumes {
				client.SetOffsets(map[string]map[int32]kgo.EpochOffset{failed.Topic: {failed.Partition: {Epoch: -1, Offset: failed.Offset}}})
				client.ResumeFetchPartitions(map[string][]int32{failed.Topic: {failed.Partition}})
				failed = nil
			}
			for _, r := range fetches.Records() {
				if env.Apply(ctx, r.Value) != nil {
					client.PauseFetchPartitions(map[string][]int32{r.Topic: {r.Partition}})
					failed = r
				} else if err := client.CommitRecords(ctx, r); err != nil {
					return err
				}
			}
		}
	})
}

// recovery is short for a loop that never recovers. A right loop keeps the default, so a busy machine cannot fail it.
func recovery(want string) scenarios.Option {
	if strings.HasPrefix(want, "STUCK") || strings.HasPrefix(want, "MISSING") {
		return scenarios.RecoversWithin(2 * time.Second)
	}
	return func(*config.Config) {}
}

// polling hands each poll to work, and ends at its error.
func polling(t *testing.T, work func(context.Context, kafkatest.Env, *kgo.Client, kgo.Fetches) error, options ...kafkatest.Option) scenarios.Harness {
	return kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := newClient(env, kgo.AllowAutoTopicCreation())
		if err != nil {
			return err
		}
		defer client.Close()
		for err == nil {
			err = cmp.Or(work(ctx, env, client, client.PollFetches(ctx)), ctx.Err())
		}
		return err
	}, options...)
}

// atError is a loop that asks decide whether to go on with a poll after an error of the fetch or of a commit.
func atError(t *testing.T, decide func(context.Context, *kgo.Client, error) (handle bool, err error)) scenarios.Harness {
	return polling(t, func(ctx context.Context, env kafkatest.Env, c *kgo.Client, polled kgo.Fetches) error {
		if polled.Err() != nil {
			if handle, err := decide(ctx, c, polled.Err()); !handle {
				return err
			}
		}
		for _, r := range polled.Records() {
			if err := env.Apply(ctx, r.Value); err != nil {
				return err
			}
			if err := c.CommitRecords(ctx, r); err != nil {
				if handle, err := decide(ctx, c, err); !handle {
					return err
				}
			}
		}
		return nil
	})
}

// uncommitted keeps no offsets. It retries a failed message after a pause.
func uncommitted(t *testing.T, pause time.Duration) scenarios.Harness {
	var due sync.Map // of all instances, as in a database
	return polling(t, func(ctx context.Context, env kafkatest.Env, _ *kgo.Client, polled kgo.Fetches) error {
		for _, r := range polled.Records() {
			if at, failed := due.Load(string(r.Value)); failed {
				timeout.Pause(ctx, time.Until(at.(time.Time)))
			}
			if err := env.Apply(ctx, r.Value); err != nil {
				due.LoadOrStore(string(r.Value), time.Now().Add(pause))
				return err
			}
		}
		return nil
	})
}

// A restart would hide each of these mistakes.
func TestLoopMustGoOnByItself(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	const (
		fails   = atSecond + "handler-failed"
		expires = atSecond + "session-over"
		splits  = "publish k1; publish k2 partition=1; delivery-fault k2 fault=broker:partition-fails"
	)
	handles := func(context.Context, *kgo.Client, error) (bool, error) { return true, nil }
	drops := func(context.Context, *kgo.Client, error) (bool, error) { return false, nil }
	exits := func(_ context.Context, _ *kgo.Client, err error) (bool, error) { return false, err }
	idles := func(ctx context.Context, c *kgo.Client, _ error) (bool, error) {
		c.LeaveGroup()
		<-ctx.Done()
		return false, nil
	}
	for name, c := range map[string]struct {
		loop        scenarios.Harness
		steps, want string
	}{
		"resumes its partition":               {pausing(t, true), fails, "pass"},
		"never resumes its partition":         {pausing(t, false), fails, "STUCK … offset 1 was not handled for 2s … the broker sees: a member of the group … last fetch of partition 0"},
		"rejoins":                             {atError(t, handles), expires, "pass"},
		"exits for its supervisor":            {atError(t, exits), expires, "pass"},
		"never rejoins":                       {atError(t, idles), expires, "STUCK … the broker sees: not a member of the group"},
		"handles the records beside an error": {atError(t, handles), splits, "pass"},
		"drops the records beside an error":   {atError(t, drops), splits, "LOST"},
		"never commits and backs off":         {uncommitted(t, 4*time.Second), fails, "pass"},
		"never commits and gives up":          {uncommitted(t, time.Hour), fails, "MISSING … did not happen within 2s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, c.loop, onlyPlan(c.steps), scenarios.AtLeastOnce(), recovery(c.want))
		})
	}
}

// The loop fills batches of three, and has no timer. Its silence says nothing, so the report has to admit that.
func TestBatchWithoutTimerIsNotStuck(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	expect(t, "pass … holds messages back", kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := newClient(env)
		if err != nil {
			return err
		}
		defer client.Close()
		for flush := context.WithoutCancel(ctx); err == nil && ctx.Err() == nil; {
			var batch []*kgo.Record
			for len(batch) < 3 && ctx.Err() == nil {
				batch = append(batch, client.PollRecords(ctx, 1).Records()...)
			}
			for _, r := range batch {
				if err := env.Apply(flush, r.Value); err != nil {
					return err
				}
			}
			err = client.CommitRecords(flush, batch...)
		}
		return err
	}), onlyPlan(twoMessages), scenarios.RecoversWithin(2*time.Second))
}
