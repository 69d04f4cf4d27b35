package clients

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/chaos/kafka"
)

const deadLetters = "orders.dead"

// A writer sends a message to a topic that it expects to exist.
type writer func(ctx context.Context, brokers []string) error

func kafkaGoWriter(acks kafkago.RequiredAcks) writer {
	return func(ctx context.Context, brokers []string) error {
		transport := &kafkago.Transport{MetadataTTL: time.Hour}
		defer transport.CloseIdleConnections()
		w := &kafkago.Writer{Addr: kafkago.TCP(brokers...), Topic: deadLetters, BatchSize: 1, RequiredAcks: acks, MaxAttempts: 1, Transport: transport}
		return errors.Join(w.WriteMessages(ctx, kafkago.Message{Value: []byte("dead")}), w.Close())
	}
}

func saramaWriter(_ context.Context, brokers []string) error {
	admin, err := sarama.NewClusterAdmin(brokers, nil)
	if err != nil {
		return err
	}
	defer admin.Close()
	if topics, err := admin.ListTopics(); len(topics) != 1 {
		return errors.Join(fmt.Errorf("sarama sees %v", topics), err)
	}
	p, err := sarama.NewSyncProducer(brokers, nil)
	if err != nil {
		return err
	}
	_, _, err = p.SendMessage(&sarama.ProducerMessage{Topic: deadLetters, Value: sarama.StringEncoder("dead")})
	return errors.Join(err, p.Close())
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// withOrder gives a broker the topic with one message, and returns the addresses for a client.
func withOrder(t *testing.T, b *kafka.Broker, value string, o kafka.Options) []string {
	t.Cleanup(func() { succeed(t, b.Close()) })
	succeed(t, b.CreateTopic(t.Context(), topic, 1), b.Commit(t.Context(), group, topic, map[int32]int64{0: 0}))
	_, err := b.PublishRecord(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)})
	c, connectErr := b.Connect(o)
	succeed(t, err, connectErr)
	return c.Brokers()
}

// onLentCluster runs a client in a cluster whose team has the same topics and group.
func onLentCluster(t *testing.T, o kafka.Options, client func(guest *kafka.Broker, brokers []string)) {
	team, err := kafka.Start()
	succeed(t, err)
	cluster := withOrder(t, team, "real", kafka.Options{})
	succeed(t, team.CreateTopic(t.Context(), deadLetters, 3))
	guest, _, err := kafka.Borrow(t.Context(), cluster)
	succeed(t, err)
	client(guest, withOrder(t, guest, "test", o))
	offsets, err := team.Committed(t.Context(), group, topic)
	dead, deadErr := team.Records(t.Context(), deadLetters)
	if succeed(t, err, deadErr); offsets[0] != 0 || len(dead) > 0 {
		t.Errorf("the team has the offsets %v and %d dead letters", offsets, len(dead))
	}
}

func TestLoopsReadOnlyTheirCopy(t *testing.T) {
	for name, run := range loops() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			onLentCluster(t, kafka.Options{Committed: func(kafka.Commit) { stop() }}, func(guest *kafka.Broker, brokers []string) {
				read := ""
				ended := run(ctx, brokers, soon, func(value string) { read += value })
				if offsets, err := guest.Committed(t.Context(), group, topic); read != "test" || offsets[0] != 1 {
					t.Errorf("read %q, committed %v: %v", read, offsets, errors.Join(ended, err))
				}
			})
		})
	}
}

func TestWritersFindTheirCopy(t *testing.T) {
	for name, write := range map[string]writer{
		"kafka-go": kafkaGoWriter(kafkago.RequireAll), "kafka-go without acks": kafkaGoWriter(kafkago.RequireNone), "sarama": saramaWriter,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onLentCluster(t, kafka.Options{}, func(guest *kafka.Broker, brokers []string) {
				ctx, stop := context.WithTimeout(t.Context(), time.Minute)
				defer stop()
				succeed(t, write(ctx, brokers))
				for dead, err := guest.Records(ctx, deadLetters); len(dead) != 1; dead, err = guest.Records(ctx, deadLetters) {
					if ctx.Err() != nil {
						t.Fatalf("%d dead letters: %v", len(dead), err)
					}
				}
			})
		})
	}
}
