package natstest_test

import (
	"context"
	"errors"
	"log"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/natstest"
)

// consume is a team's loop. onError decides what happens to a message that has failed.
func consume(ctx context.Context, env natstest.Env, onError func(jetstream.Msg) error, settings ...func(*jetstream.ConsumerConfig)) error {
	nc, err := nats.Connect(env.URL)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	config := jetstream.ConsumerConfig{Durable: env.Consumer, AckPolicy: jetstream.AckExplicitPolicy}
	for _, set := range settings {
		set(&config)
	}
	consumer, err := js.CreateOrUpdateConsumer(ctx, env.Stream, config)
	if err != nil {
		return err
	}
	messages, err := consumer.Messages()
	if err != nil {
		return err
	}
	defer messages.Stop()
	context.AfterFunc(ctx, messages.Stop)
	for {
		m, err := messages.Next()
		if err != nil {
			return err
		}
		if err := env.Apply(ctx, m.Data()); err != nil {
			log.Print("failed: ", err)
			if err := onError(m); err != nil {
				return err
			}
			continue
		}
		if err := m.Ack(); err != nil {
			return err
		}
	}
}

// createStream does what many programs do when they start. It does not update the stream, because nats-server 2.15.3 has a data
// race between an update and a new consumer.
func createStream(ctx context.Context, env natstest.Env) error {
	nc, err := nats.Connect(env.URL)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: env.Stream, Subjects: []string{env.Subject}})
	return err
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

// The default AckWait is 30 s. The test must not wait for it.
func TestLoopThatNaksPasses(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	h := natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		if err := createStream(ctx, env); err != nil {
			return err
		}
		return consume(ctx, env, jetstream.Msg.Nak)
	})
	if got := verdict(t, h); got != "pass" {
		t.Error(got)
	}
}

func TestWrongLoopsAreFound(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		want    string
		onError func(jetstream.Msg) error
		set     func(*jetstream.ConsumerConfig)
	}{
		"ack after an error": {"LOST: When the handler failed at a message, message 2 was acknowledged although it had failed, and no later attempt was seen.",
			jetstream.Msg.Ack, func(*jetstream.ConsumerConfig) {}},
		"term after an error": {"LOST: When the handler failed at a message, message 2 was ended by a term although it had failed, and no later attempt was seen.",
			jetstream.Msg.Term, func(*jetstream.ConsumerConfig) {}},
		// On a busy machine, the message is already lost when nothing fails: its work is not done before the loop ends.
		"AckNone": {"LOST: When ",
			jetstream.Msg.Nak, func(c *jetstream.ConsumerConfig) { c.AckPolicy = jetstream.AckNonePolicy }},
		"MaxDeliver": {"GIVEN UP: When the handler failed at a message three times, the server gave up on message 2 after 3 deliveries, and its effect never happened.",
			jetstream.Msg.Nak, func(c *jetstream.ConsumerConfig) { c.MaxDeliver = 3 }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := natstest.Loop(t, func(ctx context.Context, env natstest.Env) error { return consume(ctx, env, c.onError, c.set) })
			if got := verdict(t, h); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s\nwant %s", got, c.want)
			}
		})
	}
}

func TestUselessLoopIsRefused(t *testing.T) {
	testlevel.Long(t, "it waits for redeliveries in many scenes")
	t.Parallel()
	for name, c := range map[string]struct {
		want string
		run  func(ctx context.Context, env natstest.Env) error
	}{
		"returns at once": {"returned 3 times before it had received a message", func(context.Context, natstest.Env) error { return errors.New("no config") }},
		"another server": {"never connected to the server", func(ctx context.Context, _ natstest.Env) error {
			<-ctx.Done()
			return nil
		}},
		"no JetStream": {"has made no JetStream consumer", func(ctx context.Context, env natstest.Env) error {
			nc, err := nats.Connect(env.URL)
			if err != nil {
				return err
			}
			defer nc.Close()
			if _, err := nc.Subscribe(env.Subject, func(*nats.Msg) {}); err != nil {
				return err
			}
			<-ctx.Done()
			return nil
		}},
		"another stream": {"stream not found", func(ctx context.Context, env natstest.Env) error {
			env.Stream = "INVOICES"
			return consume(ctx, env, jetstream.Msg.Nak)
		}},
		"another subject": {`filters by the subject "orders.billing"`, func(ctx context.Context, env natstest.Env) error {
			return consume(ctx, env, jetstream.Msg.Nak, func(c *jetstream.ConsumerConfig) { c.FilterSubject = "orders.billing" })
		}},
		"another consumer": {`has made the consumer "billing"`, func(ctx context.Context, env natstest.Env) error {
			env.Consumer = "billing"
			return consume(ctx, env, jetstream.Msg.Nak)
		}},
		"only new messages": {`has the DeliverPolicy "new"`, func(ctx context.Context, env natstest.Env) error {
			return consume(ctx, env, jetstream.Msg.Nak, func(c *jetstream.ConsumerConfig) { c.DeliverPolicy = jetstream.DeliverNewPolicy })
		}},
		"TLS": {"has neither TLS nor a login", func(ctx context.Context, env natstest.Env) error {
			nc, err := nats.Connect(env.URL, nats.Secure(), nats.TLSHandshakeFirst(), nats.RetryOnFailedConnect(true))
			if err != nil {
				return err
			}
			defer nc.Close()
			<-ctx.Done()
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			begun := time.Now()
			_, err := testharness.Run(t, natstest.Loop(t, c.run))
			t.Log(time.Since(begun), err)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

// Message 1 has failed and waits for AckWait when message 2 is done. A reset to message 2 would skip it for good.
func TestResetSkipsNoUnfinishedMessage(t *testing.T) {
	testlevel.CI(t, "it waits in real time")
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier loop; worker w1 zone=0; key k1 "c" "m1"; key k2 "c" "m2"; publish k1; publish k2; `+
		`delivery-fault k2 fault=offsets-reset; delivery-fault k1 fault=handler-failed rounds=1; end 4`)
	h := natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		return consume(ctx, env, func(jetstream.Msg) error { return nil })
	})
	if got := verdict(t, h); got != "pass" {
		t.Error(got)
	}
}

// A loop may keep the sequence number of each stream in a database, and skip all smaller ones. The plans share that database.
func TestEachPlanHasStreamOfItsOwn(t *testing.T) {
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier loop; worker w1 zone=0; key k1 "c" "m1"; publish k1; end 1`) // runs several times
	var streams sync.Map
	h := natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		streams.Store(env.Stream, true)
		return consume(ctx, env, jetstream.Msg.Nak)
	})
	if got := verdict(t, h); got != "pass" {
		t.Error(got)
	}
	if n := len(maps.Collect(streams.Range)); n < 3 {
		t.Errorf("all plans together had %d streams, want one for each plan", n)
	}
}
