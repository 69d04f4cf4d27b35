package natstest_test

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/natstest"
)

// burying is a loop with a second stream. Its zero value naks for ever.
type burying struct {
	dead       jetstream.StreamConfig
	maxDeliver int
	// From this delivery on, it copies a failing message to that stream, and ends it.
	copiesAt                                       uint64
	ignoresRefusal, waitsForTimeout, clearsCounter bool
	backOff                                        time.Duration
	// reader gets the messages of that stream, which are then acknowledged.
	reader func(context.Context, natstest.Env, []byte)
}

func (b burying) run(ctx context.Context, env natstest.Env) error {
	nc, err := nats.Connect(env.URL, nats.ReconnectWait(10*time.Millisecond))
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err == nil {
		err = b.declare(ctx, env, js)
	}
	if err != nil {
		return err
	}
	return consume(ctx, env, func(m jetstream.Msg) error {
		delivery, err := m.Metadata()
		if err != nil || b.waitsForTimeout {
			return err
		}
		if b.copiesAt == 0 || delivery.NumDelivered < b.copiesAt {
			time.Sleep(b.backOff)
			return m.Nak()
		}
		if _, err := js.Publish(ctx, "dead", m.Data()); err != nil && !b.ignoresRefusal {
			return m.Nak()
		}
		if b.clearsCounter {
			_ = clearCounter(ctx, js, env.Message(m.Data()).ID) // it only takes room
		}
		return m.Term()
	}, func(c *jetstream.ConsumerConfig) { c.MaxDeliver = b.maxDeliver })
}

func clearCounter(ctx context.Context, js jetstream.JetStream, id string) error {
	attempts, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "attempts"})
	if err != nil {
		return err
	}
	return attempts.Delete(ctx, id)
}

func (b burying) declare(ctx context.Context, env natstest.Env, js jetstream.JetStream) error {
	b.dead.Name = "DEAD"
	if b.dead.Subjects == nil {
		b.dead.Subjects = []string{"dead"}
	}
	stream, err := js.CreateStream(ctx, b.dead)
	if err != nil || b.reader == nil {
		return err
	}
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "reader"})
	if err != nil {
		return err
	}
	_, err = consumer.Consume(func(m jetstream.Msg) {
		b.reader(ctx, env, m.Data())
		_ = m.Ack() // it comes again
	})
	return err
}

func TestWhereFailedMessageEnds(t *testing.T) {
	testlevel.Long(t, "it waits for redeliveries in many scenes")
	t.Parallel()
	events := func(subject string) jetstream.StreamConfig {
		return jetstream.StreamConfig{Subjects: []string{"$JS.EVENT.ADVISORY.CONSUMER." + subject}}
	}
	queue := jetstream.StreamConfig{Retention: jetstream.WorkQueuePolicy}
	alerts := func(context.Context, natstest.Env, []byte) {}
	triesOnce := func(ctx context.Context, env natstest.Env, body []byte) { _ = env.Apply(ctx, body) }
	const limit, copies = "delivery limit|publish", "three times|^the broker"
	for name, c := range map[string]struct {
		burying
		scenes, want string
	}{
		"advisories":                  {burying{dead: events(">"), maxDeliver: 20}, limit, "pass … scenes: nothing had failed; a message failed until its delivery limit"},
		"advisories after AckWait":    {burying{dead: events("MAX_DELIVERIES.>"), maxDeliver: 3, waitsForTimeout: true}, limit, "pass"},
		"only advisories of naks":     {burying{dead: events("MSG_NAKED.>"), maxDeliver: 20}, limit, "GIVEN UP … after 20 deliveries"},
		"limit out of reach":          {burying{maxDeliver: 1000, backOff: 50 * time.Millisecond}, limit, "pass … what happens at the delivery limit of 1000"},
		"dead letter":                 {burying{copiesAt: 3}, copies, "pass … the broker failed the publish to DEAD … lost its reply to the publish to DEAD"},
		"dead letter for ten seconds": {burying{dead: jetstream.StreamConfig{MaxAge: 10 * time.Second}, copiesAt: 1}, "three times", "inconclusive … deletes a dead letter in DEAD after only 10s"},
		"refused dead letter":         {burying{copiesAt: 3, ignoresRefusal: true, clearsCounter: true}, "three times|failed the publish", "LOST: When the broker failed the publish to DEAD"},
		"refused late dead letter":    {burying{copiesAt: 15, maxDeliver: 20, ignoresRefusal: true}, limit, "LOST: When the broker failed the publish to DEAD"},
		"alert from a work queue":     {burying{dead: queue, copiesAt: 1, reader: alerts}, "three times", "pass"},
		"one retry from a work queue": {burying{dead: queue, copiesAt: 1, reader: triesOnce}, "three times", `LOST … went through the stream "DEAD"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := testharness.Run(t, natstest.Loop(t, c.run),
				scenarios.AtLeastOnce(), scenarios.RecoversWithin(15*time.Second), testharness.OnlyScenes(c.scenes))
			testharness.WantOutcome(t, c.want, r, err)
		})
	}
}
