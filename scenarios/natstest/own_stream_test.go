package natstest_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/natstest"
)

// reading runs a loop with fixed names. It acknowledges a message if handle returns nil, and otherwise leaves it to AckWait.
func reading(t *testing.T, stream jetstream.StreamConfig, policy jetstream.DeliverPolicy, handle handler, options ...natstest.Option) scenarios.Harness {
	stream.Name, stream.Subjects = "SHOP", []string{"shop.paid.*", "shop.dead.*"}
	return natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		nc, err := nats.Connect(env.URL, nats.ReconnectWait(10*time.Millisecond))
		if err != nil {
			return err
		}
		defer nc.Close()
		js, _ := jetstream.New(nc) // fails only for an option
		consumer, err := js.CreateOrUpdateConsumer(ctx, "SHOP", jetstream.ConsumerConfig{Durable: "billing", FilterSubject: "shop.paid.*", DeliverPolicy: policy})
		if err != nil {
			return err
		}
		reader, err := consumer.Consume(func(m jetstream.Msg) {
			if handle(ctx, env, js, m) == nil {
				_ = m.Ack()
			}
		})
		if err != nil {
			return err
		}
		<-ctx.Done()
		reader.Drain()
		<-reader.Closed()
		return nil
	}, append(options, natstest.Stream(stream), natstest.Consumer("billing"))...)
}

type handler func(context.Context, natstest.Env, jetstream.JetStream, jetstream.Msg) error

func byBody(ctx context.Context, env natstest.Env, _ jetstream.JetStream, m jetstream.Msg) error {
	return env.Apply(ctx, m.Data())
}

func byHeader(ctx context.Context, env natstest.Env, _ jetstream.JetStream, m jetstream.Msg) error {
	return env.Apply(ctx, []byte(m.Headers().Get(jetstream.MsgIDHeader)))
}

// bySubject keeps its dead letters in the same stream.
func bySubject(ctx context.Context, env natstest.Env, js jetstream.JetStream, m jetstream.Msg) error {
	err := env.Apply(ctx, []byte(m.Subject()))
	if err != nil && ctx.Err() == nil {
		_, err = js.Publish(ctx, strings.Replace(m.Subject(), "paid", "dead", 1), m.Data())
	}
	return err
}

func TestOwnStreamAndMessages(t *testing.T) {
	testlevel.Long(t, "it waits for redeliveries in many scenes")
	t.Parallel()
	constant := natstest.Body(func(string) []byte { return []byte("{}") })
	inHeader := natstest.Headers(func(id string) map[string]string { return map[string]string{jetstream.MsgIDHeader: id} })
	inSubject := natstest.Subject(func(id string) string { return "shop.paid." + id })
	for name, c := range map[string]struct {
		loop   scenarios.Harness
		demand scenarios.Option
	}{
		"work queue, id in a header": {
			reading(t, jetstream.StreamConfig{Retention: jetstream.WorkQueuePolicy, Replicas: 3}, jetstream.DeliverAllPolicy, byHeader, constant, inHeader), scenarios.StopsCleanly(),
		},
		"only new messages, id in the subject": {reading(t, jetstream.StreamConfig{}, jetstream.DeliverNewPolicy, bySubject, constant, inSubject), scenarios.SkipsPoison()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := verdict(t, c.loop, c.demand, scenarios.Only(scenarios.Handwritten)); got != "pass" {
				t.Error(got)
			}
		})
	}
}

func TestPoisonThatComesForEver(t *testing.T) {
	testlevel.Long(t, "it waits for redeliveries in many scenes")
	t.Parallel()
	h := reading(t, jetstream.StreamConfig{}, jetstream.DeliverAllPolicy, byBody)
	const want = "NEVER ENDS: When a message failed for ever, the loop never gave up on message 2, so it comes again and again."
	if got := verdict(t, h, scenarios.SkipsPoison(), scenarios.RecoversWithin(2*time.Second)); got != want {
		t.Error(got)
	}
}

// Without the lock, both consumers ask before one of them has marked the message.
func TestSecondConsumerOfSameMessage(t *testing.T) {
	testlevel.CI(t, "it plays plans against a broker")
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier loop; worker w1 zone=0; key k1 "c" "m1"; publish k1; delivery-fault k1 fault=taken-over; end 2`)
	for locks, want := range map[bool]checker.Verdict{true: checker.Pass, false: checker.Violated} {
		var lock sync.Mutex
		var done sync.Map
		r, err := testharness.Run(t, reading(t, jetstream.StreamConfig{}, jetstream.DeliverAllPolicy, func(ctx context.Context, env natstest.Env, _ jetstream.JetStream, m jetstream.Msg) (err error) {
			if locks {
				lock.Lock()
				defer lock.Unlock()
			}
			if _, isDone := done.Load(string(m.Data())); !isDone {
				if err = env.Apply(ctx, m.Data()); err == nil {
					done.Store(string(m.Data()), true)
				}
			}
			return err
		}), scenarios.HandlerLease(time.Minute))
		if err != nil || r.Verdict != want || !locks && r.Reasons[0].Wrong != "DOUBLED" {
			t.Errorf("with lock %v: %v, %s\n%s", locks, err, r.Verdict, r.Explain())
		}
	}
}
