package kafka

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPublishedRecordsAreRead(t *testing.T) {
	b, err := Start()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	ctx := limited(t)
	if err := b.CreateTopic(ctx, topic, 2); err != nil {
		t.Fatal(err)
	}
	if records, err := b.Records(ctx, topic); err != nil || len(records) != 0 {
		t.Fatalf("a new topic has %v, %v", records, err)
	}
	for _, value := range []string{"a", "b"} {
		if _, err := b.PublishRecord(ctx, &kgo.Record{Topic: topic, Partition: 1, Key: []byte("key"), Value: []byte(value)}); err != nil {
			t.Fatal(err)
		}
	}
	records, err := b.Records(ctx, topic)
	if err != nil || len(records) != 2 {
		t.Fatalf("%v, %v", records, err)
	}
	if r := records[1]; r.Partition != 1 || r.Offset != 1 || string(r.Key) != "key" || string(r.Value) != "b" {
		t.Errorf("the second record is %+v", r)
	}
}

func TestOpenAndAbortedTransactionsAreNotRead(t *testing.T) {
	b := withMessages(t, 1)
	c := connect(t, b, Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.TransactionalID("t"), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx := limited(t)
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(ctx, kgo.StringRecord("t")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if records, err := b.Records(ctx, topic); err != nil || len(records) != 1 {
			t.Errorf("during transaction %d: %v, %v", i, records, err)
		}
		if err := client.EndTransaction(ctx, end); err != nil {
			t.Fatal(err)
		}
	}
	if records, err := b.Records(ctx, topic); err != nil || len(records) != 2 {
		t.Errorf("after one aborted and one committed transaction: %v, %v", records, err)
	}
}

// The abort lies behind the beginning of another transaction, which is still open.
func TestAbortedMessageBeforeOpenTransactionIsSkipped(t *testing.T) {
	b, ctx := withMessages(t, 1), limited(t)
	begin := func(id string) *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(connect(t, b, Options{}).Brokers()...), kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		if err := errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, kgo.StringRecord(id)).FirstErr()); err != nil {
			t.Fatal(err)
		}
		return client
	}
	aborted := begin("aborted")
	begin("open")
	if err := aborted.EndTransaction(ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	if records, err := b.Records(ctx, topic); err != nil || len(records) != 1 {
		t.Errorf("%v, %v", records, err)
	}
}

func TestOffsetsAreSetOnlyWithoutMembers(t *testing.T) {
	b := withMessages(t, 3)
	if at := committed(t, b); at != -1 {
		t.Errorf("a new group has committed %d", at)
	}
	if err := b.Commit(limited(t), group, topic, map[int32]int64{0: 2}); err != nil {
		t.Fatal(err)
	}
	c := connect(t, b, Options{})
	if r := read(t, newClient(t, c), 1); r[0].Offset != 2 {
		t.Errorf("the group committed 2, but the consumer begins at %d", r[0].Offset)
	}
	err := b.Commit(limited(t), group, topic, map[int32]int64{0: 0})
	if err == nil || !strings.Contains(err.Error(), "still has members") {
		t.Errorf("offsets of a group with a member were set: %v", err)
	}
	if at := committed(t, b); at != 2 {
		t.Errorf("committed %d, want 2", at)
	}
}

func TestTopicOfConsumerIsListed(t *testing.T) {
	b := withMessages(t, 1)
	client := newClient(t, connect(t, b, Options{}), kgo.AllowAutoTopicCreation())
	if err := client.ProduceSync(limited(t), &kgo.Record{Topic: "orders-retry", Value: []byte("m0")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if topics, err := b.Topics(limited(t)); err != nil || !slices.Equal(topics, []string{topic, "orders-retry"}) {
		t.Errorf("topics %q, %v", topics, err)
	}
}

func TestRealClusterIsNotBroken(t *testing.T) {
	b, _, err := Borrow(limited(t), connect(t, withMessages(t, 1), Options{}).Brokers()[:1])
	if err != nil {
		t.Fatal(err)
	}
	for name, err := range map[string]error{
		"MoveLeader": b.MoveLeader("new", 0), "MoveCoordinator": b.MoveCoordinator(group), "RemoveNode": b.RemoveNode("new", 0),
	} {
		if !errors.Is(err, ErrNotSupported) {
			t.Errorf("%s of a real cluster: %v", name, err)
		}
	}
	if err := b.Close(); err != nil {
		t.Error(err)
	}
}

func TestBorrowNamesUnreachableAddress(t *testing.T) {
	b := withMessages(t, 0)
	c := connect(t, b, Options{})
	addresses := c.Brokers()[:1]
	c.Cut() // nothing listens there any more
	if _, _, err := Borrow(limited(t), addresses); err == nil || !strings.Contains(err.Error(), addresses[0]) {
		t.Errorf("attach to %q: %v", addresses, err)
	}
}
