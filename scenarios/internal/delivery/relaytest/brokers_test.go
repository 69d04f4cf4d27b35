package relaytest_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
	"github.com/effectonce/effectonce/scenarios/natstest"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

type (
	publish func(context.Context, scenarios.Event) error
	// producer connects to a broker until use returns.
	producer func(use func(publish) error) error
	broker   func(*testing.T, outbox) scenarios.Harness
)

func writerOf[Env any](o outbox, of func(Env) producer) func(context.Context, Env, *sql.DB, scenarios.Event) error {
	return func(ctx context.Context, env Env, db *sql.DB, e scenarios.Event) error {
		return o.write(ctx, db, of(env), e)
	}
}

func relayOf[Env any](o outbox, of func(Env) producer) func(context.Context, Env, *sql.DB) error {
	return func(ctx context.Context, env Env, db *sql.DB) error {
		return of(env)(func(send publish) error { return o.relay(ctx, db, send) })
	}
}

func onKafka(t *testing.T, o outbox) scenarios.Harness {
	of := func(env kafkatest.Env) producer {
		return func(use func(publish) error) error {
			options := []kgo.Opt{kgo.SeedBrokers(env.Brokers...), kgo.ProducerLinger(0), kgo.MetadataMinAge(50 * time.Millisecond)}
			switch o.variant {
			case roundRobin:
				options = append(options, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
			case noAcks:
				options = append(options, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
			case leaderAck:
				options = append(options, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
			}
			client, err := kgo.NewClient(options...)
			if err != nil {
				return err
			}
			defer client.Close()
			return use(func(ctx context.Context, e scenarios.Event) error {
				defer context.AfterFunc(ctx, client.Close)() // a record in flight ignores its context
				r := &kgo.Record{Topic: o.to(env.Topic), Key: []byte(e.Key), Value: e.Body, Headers: []kgo.RecordHeader{{Key: "event_id", Value: []byte(e.ID)}}}
				return client.ProduceSync(ctx, r).FirstErr()
			})
		}
	}
	return kafkatest.Relay(t, o.database(t), writerOf(o, of), relayOf(o, of))
}

func onNATS(t *testing.T, o outbox) scenarios.Harness {
	return natstest.Relay(t, o.database(t), writerOf(o, o.toNATS), relayOf(o, o.toNATS))
}

func (o outbox) toNATS(env natstest.Env) producer {
	return func(use func(publish) error) error {
		closed, onClose := context.WithCancel(context.Background())
		defer onClose()
		conn, err := nats.Connect(env.URL, nats.NoReconnect(), nats.ClosedHandler(func(*nats.Conn) { onClose() }))
		if err != nil {
			return err
		}
		defer conn.Close()
		js, err := jetstream.New(conn)
		if err != nil {
			return err
		}
		return use(func(_ context.Context, e scenarios.Event) error {
			_, err := js.Publish(closed, o.to("orders."+e.Key), e.Body, jetstream.WithMsgID(e.ID))
			return err
		})
	}
}

func onRabbitMQ(t *testing.T, o outbox) scenarios.Harness {
	of := func(env rabbittest.Env) producer {
		return func(use func(publish) error) error {
			conn, err := amqp.Dial(env.URL)
			if err != nil {
				return err
			}
			defer conn.Close()
			ch, err := conn.Channel()
			if err == nil && o.variant != noConfirms {
				err = ch.Confirm(false)
			}
			if err != nil {
				return err
			}
			return use(func(ctx context.Context, e scenarios.Event) error {
				m := amqp.Publishing{MessageId: e.ID, Body: e.Body, DeliveryMode: amqp.Persistent}
				if o.variant == transientMessages || o.variant == transientToQuorum {
					m.DeliveryMode = 0 // the default
				}
				confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, "amq.topic", o.to("order.placed"), false, false, m)
				if confirm != nil && !confirm.Wait() {
					return errors.New("no confirm")
				}
				return err
			})
		}
	}
	return rabbittest.Relay(t, o.database(t), writerOf(o, of), relayOf(o, of), rabbittest.Declare(func(ch *amqp.Channel) error {
		arguments := amqp.Table{}
		if o.variant == transientToQuorum {
			arguments[amqp.QueueTypeArg] = amqp.QueueTypeQuorum
		}
		durable := o.variant != transientQueue
		_, err := ch.QueueDeclare("billing", durable, false, false, false, arguments)
		return errors.Join(err, ch.QueueBind("billing", "order.*", "amq.topic", false, nil))
	}))
}
