package kafkatest_test

import (
	"context"
	"errors"
	"log"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// consume is a team's loop. onError decides what happens after a failed message; nil: the loop ends.
func consume(ctx context.Context, env kafkatest.Env, onError func(error) error, options ...kgo.Opt) error {
	return consumeWith(ctx, env, env.Apply, onError, options...)
}

func consumeWith(ctx context.Context, env kafkatest.Env, handle func(context.Context, []byte) error, onError func(error) error, options ...kgo.Opt) error {
	client, err := newClient(env, options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollRecords(ctx, 1)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, r := range fetches.Records() {
			if err := handle(ctx, r.Value); err != nil {
				if err := onError(err); err != nil {
					return err
				}
				continue
			}
			if err := client.CommitRecords(ctx, r); err != nil {
				return err
			}
		}
	}
}

func verdict(t *testing.T, h scenarios.Harness, options ...scenarios.Option) string {
	t.Helper()
	r, err := testharness.Run(t, h, append(options, scenarios.AtLeastOnce())...)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(r.Explain(), r.Gaps)
	if len(r.Reasons) > 0 {
		return r.Reasons[0].Wrong + ": " + r.Reasons[0].Sentence
	}
	return string(r.Verdict)
}

// The loop commits each message, so every fault of the scenes has to happen, except a failed write: it makes none.
func TestLoopThatEndsAtAnErrorPasses(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	r, err := testharness.Run(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consume(ctx, env, func(err error) error { return err })
	}), scenarios.AtLeastOnce(), scenarios.Only(scenarios.Handwritten), scenarios.Budget(time.Minute))
	if err != nil || r.Verdict != "pass" {
		t.Errorf("%v\n%s", err, r.Explain())
	}
	want := []string{
		"a full batch", "a dead letter", "schedules, because the loop makes no request", "gaps in offsets", "write-fails",
		"RecoversPanics", "InOrder", "SkipsPoison", "SkipsUndecodable", "StopsCleanly",
	}
	if len(r.RuledOut) != 1 || !strings.Contains(r.RuledOut[0], "could not be written to another topic") {
		t.Errorf("ruled out: %q, want only the failed write", r.RuledOut)
	}
	// That fault waits for the consumer's next fetch, and this one may end before.
	r.Gaps = slices.DeleteFunc(r.Gaps, func(gap string) bool { return strings.Contains(gap, `beside the fault \"partition-fails`) })
	if !slices.EqualFunc(r.Gaps, want, strings.Contains) {
		t.Errorf("not tried: %q, want only %q", r.Gaps, want)
	}
}

func TestLoopThatGoesOnAfterAnErrorLosesMessage(t *testing.T) {
	t.Parallel()
	h := kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consume(ctx, env, func(err error) error { log.Print(err); return nil })
	})
	const want = "LOST: When the handler failed at a message, the loop committed past offset 1, which had failed."
	if got := verdict(t, h); got != want {
		t.Error(got)
	}
}

func TestLoopThatSkipsAfterFiveTriesIsPartial(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	h := kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
			for try := 1; try <= 5 && env.Apply(ctx, value) != nil; try++ {
				if time.Sleep(350 * time.Millisecond); ctx.Err() != nil {
					return ctx.Err()
				}
			}
			return nil
		}, stopAtError)
	})
	r, err := testharness.Run(t, h, scenarios.AtLeastOnce(), testharness.OnlyScenes("six times"))
	isLost := func(doubt string) bool {
		return strings.HasPrefix(doubt, "When the handler failed at a message up to six times")
	}
	if err != nil || !slices.ContainsFunc(r.Doubts, isLost) {
		t.Errorf("%v, doubts %q\n%s", err, r.Doubts, r.Explain())
	}
}

func TestUselessLoopIsRefused(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	right := func(err error) error { return err }
	for name, c := range map[string]struct {
		want string
		run  func(ctx context.Context, env kafkatest.Env) error
	}{
		"returns at once": {"returned 3 times before it had received a message", func(context.Context, kafkatest.Env) error { return errors.New("no config") }},
		"fails before the call": {"has received offset 0, but never called env.Message or env.Apply; it returned: no such table", func(ctx context.Context, env kafkatest.Env) error {
			client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group))
			if err != nil {
				return err
			}
			defer client.Close()
			client.PollFetches(ctx)
			return errors.New("no such table")
		}},
		"makes no effect": {"the test never called m.ApplyTx or m.Apply, so the kit cannot see your work", func(ctx context.Context, env kafkatest.Env) error {
			return consumeWith(ctx, env, func(_ context.Context, value []byte) error { env.Message(value); return nil }, right)
		}},
		"does nothing": {"never connected to the broker", func(ctx context.Context, _ kafkatest.Env) error {
			<-ctx.Done()
			return nil
		}},
		"joins no group": {"has not joined a group", func(ctx context.Context, env kafkatest.Env) error {
			client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic))
			if err != nil {
				return err
			}
			defer client.Close()
			client.PollFetches(ctx)
			<-ctx.Done()
			return nil
		}},
		"another group": {`joined the group "billing"`, func(ctx context.Context, env kafkatest.Env) error {
			env.Group = "billing"
			return consume(ctx, env, right)
		}},
		"another topic": {`looks for the topic "invoices"`, func(ctx context.Context, env kafkatest.Env) error {
			env.Topic = "invoices"
			return consume(ctx, env, right)
		}},
		"TLS": {"speaks TLS", func(ctx context.Context, env kafkatest.Env) error { return consume(ctx, env, right, kgo.DialTLS()) }},
		"ignores its context": {"did not return within", func(_ context.Context, env kafkatest.Env) error {
			return consume(context.Background(), env, right)
		}},
		"another value": {"belong to no message of this test", func(ctx context.Context, env kafkatest.Env) error {
			env.Message([]byte("hello"))
			<-ctx.Done()
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := testharness.Run(t, kafkatest.Loop(t, c.run))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

// Two consumers hold the same message at once. Without the lock, both ask before one of them has marked it.
func TestSecondConsumerOfSameMessage(t *testing.T) {
	testlevel.CI(t, "it plays plans against a broker")
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier loop; worker w1 zone=0; key k1 "customer" "m1"; publish k1; delivery-fault k1 fault=taken-over point=before-effect; end 2`)
	for want, lock := range map[string]sync.Locker{"DOUBLED": noLock{}, "pass": &sync.Mutex{}} {
		var done sync.Map // of all instances
		h := kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
			return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
				lock.Lock()
				defer lock.Unlock()
				if _, isDone := done.Load(string(value)); isDone {
					return nil
				}
				err := env.Apply(ctx, value)
				if err == nil {
					done.Store(string(value), true)
				}
				return err
			}, func(err error) error { return err })
		})
		r, err := testharness.Run(t, h, scenarios.HandlerLease(time.Minute)) // a slow machine excuses nothing
		if err != nil {
			t.Fatal(err)
		}
		got := string(r.Verdict)
		if len(r.Reasons) > 0 {
			got = r.Reasons[0].Wrong
		}
		if got != want {
			t.Errorf("%s, want %s\n%s", got, want, r.Explain())
		}
	}
}

type noLock struct{}

func (noLock) Lock()   {}
func (noLock) Unlock() {}

// A real cluster is used as far as it can be, and left as it was.
func TestRealCluster(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	t.Setenv(kafkatest.EnvBrokers, strings.Join(cluster.ListenAddrs(), ","))
	r, err := testharness.Run(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consume(ctx, env, func(err error) error { return err })
	}), scenarios.AtLeastOnce(), scenarios.Only(scenarios.Handwritten))
	if err != nil || r.Verdict != "pass" {
		t.Fatalf("%v\n%s", err, r.Explain())
	}
	if gaps := strings.Join(r.Gaps, "\n"); !strings.Contains(gaps, "leader-moved: this broker cannot be broken in such a way") {
		t.Errorf("not tried: %s", gaps)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if left, err := kadm.NewClient(client).ListTopics(t.Context()); err != nil || len(left) > 0 {
		t.Errorf("%v, topics left: %v", err, left.Names())
	}
}
