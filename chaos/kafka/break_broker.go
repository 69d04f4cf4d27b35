package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// MoveLeader makes another node the leader of a partition.
func (b *Broker) MoveLeader(topic string, partition int32) error {
	if b.cluster == nil {
		return ErrNotSupported
	}
	leader := b.cluster.LeaderFor(topic, partition)
	b.mu.Lock()
	nodes := slices.Sorted(maps.Keys(b.nodes))
	b.mu.Unlock()
	next := nodes[(slices.Index(nodes, leader)+1)%len(nodes)]
	if next == leader {
		return fmt.Errorf("kafka: move the leader of %s/%d: there is one node left", topic, partition)
	}
	if err := b.cluster.MoveTopicPartition(topic, partition, next); err != nil {
		return fmt.Errorf("kafka: move the leader of %s/%d: %w", topic, partition, err)
	}
	return nil
}

// MoveCoordinator makes another node the coordinator of a group. Other groups may get another coordinator, too.
func (b *Broker) MoveCoordinator(group string) error {
	if b.cluster == nil {
		return ErrNotSupported
	}
	const attempts = 1000 // each one picks a node by a new hash
	before := b.cluster.CoordinatorFor(group)
	for range attempts {
		b.cluster.RehashCoordinators()
		if b.cluster.CoordinatorFor(group) != before {
			return nil
		}
	}
	return fmt.Errorf("kafka: move the coordinator of group %q: there is one node left", group)
}

// RemoveNode removes the node that leads a partition, with all connections to it. The other nodes take over.
// If that is the controller, the partition first moves to another node, because kfake elects no new one.
func (b *Broker) RemoveNode(topic string, partition int32) error {
	if b.cluster == nil {
		return ErrNotSupported
	}
	const controller = nodesAtStart - 1
	if b.cluster.LeaderFor(topic, partition) == controller {
		if err := b.MoveLeader(topic, partition); err != nil {
			return err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	node := b.cluster.LeaderFor(topic, partition)
	address, exists := b.nodes[node]
	if !exists {
		return fmt.Errorf("kafka: remove the leader of %s/%d: no such partition", topic, partition)
	}
	if err := b.cluster.RemoveNode(node); err != nil {
		return fmt.Errorf("kafka: remove the leader of %s/%d: %w", topic, partition, err)
	}
	delete(b.nodes, node)
	for c := range b.connections {
		c.disconnect(address)
	}
	return nil
}

// FailFetches answers the next fetches of a partition with an error, whoever sends them. The returned function says how many
// have failed so far.
func (b *Broker) FailFetches(topic string, partition int32, fetches int) (failed func() int, err error) {
	if b.cluster == nil {
		return nil, ErrNotSupported
	}
	if fetches < 1 {
		return nil, fmt.Errorf("kafka: fail %d fetches: at least 1", fetches)
	}
	fault := b.cluster.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Topic: topic, Partitions: []int32{partition}, Err: kerr.KafkaStorageError, Count: fetches,
	})
	return fault.Hits, nil
}

// FailNextWrite refuses the next message for any topic but this one. No client repeats the request after such an error.
// The returned function says whether such a message has come, with 0 or 1.
func (b *Broker) FailNextWrite(ctx context.Context, but string) (failed func() int, err error) {
	if b.cluster == nil {
		return nil, ErrNotSupported
	}
	listed, err := b.admin.ListTopics(ctx, but)
	if err = errors.Join(err, listed.Error()); err != nil {
		return nil, fmt.Errorf("kafka: fail a write: %w", err)
	}
	id := [16]byte(listed[but].ID)
	fault := b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.MessageTooLarge, When: func(r kmsg.Request) bool {
		return !slices.ContainsFunc(r.(*kmsg.ProduceRequest).Topics, func(t kmsg.ProduceRequestTopic) bool { return t.Topic == but || t.TopicID == id })
	}})
	return fault.Hits, nil
}
