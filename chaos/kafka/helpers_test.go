package kafka

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	topic = "orders"
	group = "shipping"
	limit = 20 * time.Second // for everything that is waited for; a failing test takes this long
)

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// withMessages starts a broker whose topic has one partition with the messages m0, m1, ….
func withMessages(t *testing.T, messages int) *Broker {
	t.Helper()
	b, err := Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := b.CreateTopic(limited(t), topic, 1); err != nil {
		t.Fatal(err)
	}
	publish(t, b, 0, messages)
	return b
}

func publish(t *testing.T, b *Broker, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		offset, err := b.PublishRecord(limited(t), &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "m%d", i)})
		if err != nil || offset != int64(i) {
			t.Fatalf("m%d was published at offset %d: %v", i, offset, err)
		}
	}
}

func connect(t *testing.T, b *Broker, o Options) *Connection {
	t.Helper()
	c, err := b.Connect(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// newClient makes a client that reads the topic in the group and commits only if it is told to.
func newClient(t *testing.T, c *Connection, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(c.Brokers()...), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(50 * time.Millisecond), kgo.MetadataMinAge(retryDelay),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryDelay }),
	}, options)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.CloseAllowingRebalance)
	return client
}

// read returns the next messages.
func read(t *testing.T, client *kgo.Client, messages int) []*kgo.Record {
	t.Helper()
	ctx := limited(t)
	var records []*kgo.Record
	for len(records) < messages {
		fetched := client.PollRecords(ctx, messages-len(records))
		if ctx.Err() != nil {
			t.Fatalf("got %d of %d messages: %v", len(records), messages, fetched.Errors())
		}
		records = append(records, fetched.Records()...)
	}
	return records
}

// members returns how many members the group has.
func members(t *testing.T, b *Broker) int {
	t.Helper()
	described, err := b.admin.DescribeGroups(limited(t), group)
	if err != nil {
		t.Fatal(err)
	}
	return len(described[group].Members)
}

func committed(t *testing.T, b *Broker) int64 {
	t.Helper()
	offsets, err := b.Committed(limited(t), group, topic)
	if err != nil || len(offsets) != 1 {
		t.Fatalf("committed: %v, %v", offsets, err)
	}
	return offsets[0]
}

// eventually waits until the condition holds.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for ctx := limited(t); !holds(); {
		select {
		case <-ctx.Done():
			t.Fatalf("this did not happen within %v: %s", limit, what)
		case <-time.After(time.Millisecond):
		}
	}
}
