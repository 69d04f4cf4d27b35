package kafkatest_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// handleValue may write the value to a topic.
type handleValue func(ctx context.Context, env kafkatest.Env, value []byte, copyTo func(topic string) error) error

// readTopic commits each record that its handler accepts.
func readTopic(ctx context.Context, env kafkatest.Env, handle handleValue, options ...kgo.Opt) error {
	client, err := newClient(env, append(options, kgo.AllowAutoTopicCreation())...)
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, -1, nil, env.Topic); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	for ctx.Err() == nil {
		for _, r := range client.PollFetches(ctx).Records() {
			copyTo := func(topic string) error {
				return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: r.Value}).FirstErr()
			}
			if err := handle(ctx, env, r.Value, copyTo); err != nil {
				return err
			}
			if err := client.CommitRecords(ctx, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// applyOr handles a failure with a function.
func applyOr(failed func(env kafkatest.Env, copyTo func(string) error) error) handleValue {
	return func(ctx context.Context, env kafkatest.Env, value []byte, copyTo func(string) error) error {
		if env.Apply(ctx, value) == nil {
			return nil
		}
		return failed(env, copyTo)
	}
}

// orCopyTo takes the empty name for the topic that it reads.
func orCopyTo(topic string, checksWrite bool) handleValue {
	return applyOr(func(env kafkatest.Env, copyTo func(string) error) error {
		if err := copyTo(cmp.Or(topic, env.Topic)); checksWrite {
			return err
		}
		return nil
	})
}

func onlyLooks(context.Context, kafkatest.Env, []byte, func(string) error) error { return nil }

func triesLater(ctx context.Context, env kafkatest.Env, value []byte, _ func(string) error) error {
	time.AfterFunc(3*time.Second, func() {
		for ctx.Err() == nil && env.Apply(ctx, value) != nil {
			time.Sleep(50 * time.Millisecond)
		}
	})
	return nil
}

func TestCopiesAreFollowedToTheirEnd(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	drops := applyOr(func(kafkatest.Env, func(string) error) error { return nil })
	stops := applyOr(func(kafkatest.Env, func(string) error) error { return errors.New("it failed") })
	for name, c := range map[string]struct {
		main   handleValue
		others map[string]handleValue // by topic, each in its own group
		want   string
	}{
		"requeues":                  {orCopyTo("", true), nil, "pass"},
		"ignores a refused requeue": {orCopyTo("", false), nil, "LOST: When the broker failed the publish to orders after a failure"},
		"retries in a second group": {orCopyTo("retry", true), map[string]handleValue{"retry": stops}, "pass"},
		"drops in a second group":   {orCopyTo("retry", true), map[string]handleValue{"retry": drops}, `LOST … went through the topic "retry"`},
		"commits a retry, sleeps, and then keeps trying": {
			orCopyTo("retry", true), map[string]handleValue{"retry": triesLater}, `LOST … went through the topic "retry"`,
		},
		"alerts at a dead letter": {
			orCopyTo("retry", true), map[string]handleValue{"retry": orCopyTo("dead", true), "dead": onlyLooks},
			"pass … a message in dead counts as put aside",
		},
		"ignores a refused dead letter of a retry": {
			orCopyTo("retry", true), map[string]handleValue{"retry": orCopyTo("dead", false)}, "LOST: When the broker failed the publish to dead",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
				all, ctx := errgroup.WithContext(ctx)
				all.Go(func() error { return readTopic(ctx, env, c.main) })
				for topic, handle := range c.others {
					other := env
					other.Topic, other.Group = topic, env.Group+"-"+topic
					all.Go(func() error { return readTopic(ctx, other, handle, atNewest()) })
				}
				return all.Wait()
			}), scenarios.AtLeastOnce(), testharness.OnlyScenes("three times|message again and again|^the broker"))
		})
	}
}

func atNewest() kgo.Opt { return kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()) }

func TestPassNamesWhatKafkaNeverDid(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	for _, options := range [][]kgo.Opt{nil, {atNewest()}} {
		r := testharness.Explore(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
			return readTopic(ctx, env, orCopyTo("dead", true), options...)
		}), scenarios.AtLeastOnce(), testharness.OnlyScenes("twice"))
		if !strings.Contains(strings.Join(r.Gaps, "; "), "gaps in offsets, aborted records") {
			t.Fatalf("%s, with the gaps %q", r.Verdict, r.Gaps)
		}
		if warns := strings.Contains(testharness.Unwrapped(report.Summary(&r)), "a restart before the first commit"); warns != (options != nil) {
			t.Errorf("with %d options the pass says:\n%s", len(options), testharness.Unwrapped(report.Summary(&r)))
		}
	}
}

func TestCommitOfTransactionCanFail(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	var fenced atomic.Bool
	expect(t, "pass", kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group),
			kgo.TransactionalID("billing"), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(100*time.Millisecond), kgo.HeartbeatInterval(100*time.Millisecond))
		if err != nil {
			return err
		}
		defer session.Close()
		for err == nil {
			records := session.PollFetches(ctx).Records()
			err = cmp.Or(ctx.Err(), session.Begin())
			for _, r := range records {
				err = cmp.Or(err, env.Apply(ctx, r.Value), session.ProduceSync(ctx, &kgo.Record{Topic: "billed", Value: r.Value}).FirstErr())
			}
			_, ended := session.End(context.WithoutCancel(ctx), kgo.TransactionEndTry(err == nil))
			fenced.CompareAndSwap(false, errors.Is(ended, kerr.ProducerFenced))
			err = cmp.Or(err, ended)
		}
		return err
	}), scenarios.AtLeastOnce(), testharness.OnlyScenes("twice|^the broker"))
	if !fenced.Load() {
		t.Error("no commit has failed")
	}
}
