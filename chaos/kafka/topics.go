package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// CreateTopic makes a topic. In the test's process one node leads all its partitions, so that one fetch can ask for them all.
func (b *Broker) CreateTopic(ctx context.Context, name string, partitions int) error {
	if name == "" || partitions < 1 {
		return fmt.Errorf("kafka: create topic %q with %d partitions: it needs a name and a partition", name, partitions)
	}
	made, err := b.admin.CreateTopic(ctx, int32(partitions), -1, nil, name)
	if err = errors.Join(err, made.Err); err != nil {
		return fmt.Errorf("kafka: create topic %q: %w", name, err)
	}
	for p := 1; p < partitions && b.cluster != nil; p++ {
		if err := b.cluster.MoveTopicPartition(name, int32(p), b.cluster.LeaderFor(name, 0)); err != nil {
			return fmt.Errorf("kafka: create topic %q: %w", name, err)
		}
	}
	return nil
}

// PublishRecord writes one message and returns its offset.
func (b *Broker) PublishRecord(ctx context.Context, r *kgo.Record) (int64, error) {
	written, err := b.client.ProduceSync(ctx, r).First()
	if err != nil {
		return 0, fmt.Errorf("kafka: publish to %s/%d: %w", r.Topic, r.Partition, err)
	}
	return written.Offset, nil
}

// SkipTo lets an empty partition begin at an offset, as if older messages had been deleted.
func (b *Broker) SkipTo(ctx context.Context, topic string, partition int32, offset int64) error {
	old := make([]*kgo.Record, offset)
	for i := range old {
		old[i] = &kgo.Record{Topic: topic, Partition: partition}
	}
	var end kadm.Offsets
	end.AddOffset(topic, partition, offset, -1)
	err := b.client.ProduceSync(ctx, old...).FirstErr()
	if err == nil {
		var deleted kadm.DeleteRecordsResponses
		deleted, err = b.admin.DeleteRecords(ctx, end)
		err = errors.Join(err, deleted.Error())
	}
	if err != nil {
		return fmt.Errorf("kafka: let %s/%d begin at offset %d: %w", topic, partition, offset, err)
	}
	return nil
}

// Topics lists the topics of this test, also those that a consumer has made, such as a retry topic.
func (b *Broker) Topics(ctx context.Context) ([]string, error) {
	if err := b.space.failed(); err != nil {
		return nil, err
	}
	listed, err := b.admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("kafka: list the topics: %w", err)
	}
	return listed.Names(), nil
}

// readsWithin is far above what reading a topic of a test takes.
const readsWithin = 30 * time.Second

// Records reads all messages of a topic, ordered by partition and offset. Messages of an open or aborted transaction are
// left out.
func (b *Broker) Records(ctx context.Context, topic string) ([]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, readsWithin)
	defer cancel()
	starts, err := b.admin.ListStartOffsets(ctx, topic)
	ends, endsErr := b.admin.ListEndOffsets(ctx, topic)
	if err = errors.Join(err, starts.Error(), endsErr, ends.Error()); err != nil {
		return nil, fmt.Errorf("kafka: read topic %q: %w", topic, err)
	}
	missing := map[int32]int64{} // where each partition ends
	from := map[int32]kgo.Offset{}
	for partition, end := range ends[topic] {
		if start := starts[topic][partition]; start.Offset < end.Offset {
			missing[partition] = end.Offset
			from[partition] = kgo.NewOffset().At(start.Offset)
		}
	}
	if len(missing) == 0 {
		return nil, nil
	}
	reader, err := b.newClient(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.KeepControlRecords(), // they end the transactions, and one may be the last record of a partition
		kgo.FetchMaxWait(maxFetchWait),
	)
	if err != nil {
		return nil, fmt.Errorf("kafka: read topic %q: %w", topic, err)
	}
	defer reader.Close()
	var all []*kgo.Record
	for len(missing) > 0 {
		fetched := reader.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return nil, fmt.Errorf("kafka: read topic %q: %w", topic, err)
		}
		fetched.EachRecord(func(r *kgo.Record) {
			if r.Offset >= missing[r.Partition] {
				return // published after the call, or the partition is complete
			}
			if r.Offset == missing[r.Partition]-1 {
				delete(missing, r.Partition)
			}
			all = append(all, r)
		})
	}
	slices.SortFunc(all, func(a, b *kgo.Record) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return committedOf(all), nil
}

// committedOf leaves out the messages of open and aborted transactions. A client that does this itself does not say when it has
// read the last message, if that one is left out.
func committedOf(all []*kgo.Record) (records []*kgo.Record) {
	type producer struct {
		partition int32
		id        int64
	}
	committed := map[producer]bool{} // whether the transaction that a later record ends was committed
	for _, r := range slices.Backward(all) {
		of := producer{r.Partition, r.ProducerID}
		switch {
		case r.Attrs.IsControl():
			committed[of] = isCommit(r)
		case !r.Attrs.IsTransactional() || committed[of]:
			records = append(records, r)
		}
	}
	slices.Reverse(records)
	return records
}

// isCommit reads the key of a control record: two bytes for its version, and two for its type.
func isCommit(r *kgo.Record) bool {
	const commit = 1
	return len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) == commit
}
