package natstest_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/natstest"
)

// withBucket keeps its marks in JetStream itself. isNew reads the answer to the lookup of a mark.
func withBucket(ctx context.Context, env natstest.Env, isNew func(error) (bool, error)) error {
	nc, err := nats.Connect(env.URL)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	marks, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "marks"})
	if err != nil {
		return err
	}
	handle := func(body []byte) error {
		key := fmt.Sprintf("%x", sha256.Sum256(body))
		_, err := marks.Get(ctx, key)
		if is, err := isNew(err); !is || err != nil {
			return err
		}
		if err := env.Apply(ctx, body); err != nil {
			return err
		}
		_, err = marks.Put(ctx, key, nil)
		return err
	}
	consumer, err := js.CreateConsumer(ctx, env.Stream, jetstream.ConsumerConfig{Durable: env.Consumer})
	if err != nil {
		return err
	}
	_, err = consumer.Consume(func(m jetstream.Msg) {
		reply := m.Ack
		if handle(m.Data()) != nil {
			reply = m.Nak
		}
		_ = reply() // it comes again
	})
	if err == nil {
		<-ctx.Done()
	}
	return err
}

func TestRequestsToBucketFail(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	for want, isNew := range map[string]func(error) (bool, error){
		"LOST: When the broker failed the request DIRECT.GET": func(err error) (bool, error) {
			return errors.Is(err, jetstream.ErrKeyNotFound), nil
		},
		"pass … the broker failed the publish to KV_marks": func(err error) (bool, error) {
			if errors.Is(err, jetstream.ErrKeyNotFound) {
				return true, nil
			}
			return false, err
		},
	} {
		h := natstest.Loop(t, func(ctx context.Context, env natstest.Env) error { return withBucket(ctx, env, isNew) })
		r, err := testharness.Run(t, h, testharness.OnlyScenes("twice|^the broker failed"))
		testharness.WantOutcome(t, want, r, err)
	}
}
