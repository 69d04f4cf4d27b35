package kafkatest

import (
	"context"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func faults() []adapters.BrokerFault {
	return []adapters.BrokerFault{
		{Name: adapters.CommitRefused, Title: "a commit was refused"},
		{Name: adapters.CommitReplyLost, Title: "the reply to a commit was lost"},
		{Name: adapters.SessionOver, Title: "the session of the consumer ran out while it handled a message"},
		{Name: adapters.TakenOver, Title: "the session of a consumer ran out, and another one got the message that it still handled"},
		{Name: "leader-moved", Title: "another node became the leader of the partition", Inject: moveLeader},
		{Name: "coordinator-moved", Title: "another node became the coordinator of the group", Inject: moveCoordinator},
		{Name: "node-removed", Title: "a node of the cluster was removed", Inject: removeNode},
		{Name: "fetch-fails", Title: "some fetches failed", Inject: failFetches},
		{Name: "partition-fails", Title: "a fetch failed for one partition, while another one had records", Inject: failPartition, TwoPartitions: true},
		{Name: "write-fails", Title: "a message that failed could not be written to another topic", Inject: failWrite, HitsWrites: true},
		{Name: adapters.OffsetsReset, Title: "the offsets of the group were reset to the start"},
	}
}

func words() deliverylog.BrokerWords {
	return deliverylog.BrokerWords{
		TooEarly: "Commit only what the handler has finished. " +
			"These come too early: auto-commit, ReadMessage of kafka-go with a GroupID, and a commit of the newest message that was read.",
		TooHigh: "Commit the offset of the next message, and no higher one. " +
			"CommitMessages of kafka-go and CommitRecords of franz-go take the message that is done, and add one by themselves.",
	}
}

func moveLeader(_ context.Context, instance adapters.BrokerProxy, partition int) (hit func() bool, err error) {
	b := instance.(*client).broker
	return nil, b.kafka.MoveLeader(b.topic, int32(partition))
}

func moveCoordinator(_ context.Context, instance adapters.BrokerProxy, _ int) (hit func() bool, err error) {
	b := instance.(*client).broker
	return nil, b.kafka.MoveCoordinator(b.group)
}

func removeNode(_ context.Context, instance adapters.BrokerProxy, partition int) (hit func() bool, err error) {
	b := instance.(*client).broker
	return nil, b.kafka.RemoveNode(b.topic, int32(partition))
}

func failPartition(_ context.Context, instance adapters.BrokerProxy, partition int) (hit func() bool, err error) {
	c := instance.(*client)
	return c.connection.FailPartition(c.broker.topic, int32(partition)), nil
}

// failedFetches is how many fetches fail in a row. It is more than a client retries immediately.
const failedFetches = 3

func failFetches(_ context.Context, instance adapters.BrokerProxy, partition int) (hit func() bool, err error) {
	b := instance.(*client).broker
	return hitOf(b.kafka.FailFetches(b.topic, int32(partition), failedFetches))
}

func failWrite(ctx context.Context, instance adapters.BrokerProxy, _ int) (hit func() bool, err error) {
	b := instance.(*client).broker
	return hitOf(b.kafka.FailNextWrite(ctx, b.topic))
}

func hitOf(failed func() int, err error) (func() bool, error) {
	return func() bool { return failed() > 0 }, err
}

// OnRequest lets decide break each request, except a commit of the loop's own topic. Those have their own entries in [faults].
func (c *client) OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool)) {
	c.connection.OnRequest(func(name string, hasReply bool) (bool, bool) {
		if name == "commit of "+c.broker.topic {
			return false, false
		}
		return decide(c.broker.shown(name), hasReply)
	})
}

func (c *client) OnRebalance(notify func()) { c.connection.OnRebalance(notify) }

func (c *client) OnMissingTopic(notify func(name string)) {
	c.connection.OnMissingTopic(func(name string) { notify(c.broker.shown(name)) })
}

// Lease names the deadline of a consumer. A client's heartbeat keeps the session alive, so slow work alone misses only a rebalance.
func (b *broker) Lease(context.Context) string {
	return "the session timeout, or the rebalance timeout"
}

func (b *broker) NeverDoes() []string {
	return []string{"gaps in offsets, aborted records and a start at the newest offset, because no plan on Kafka has them"}
}

func (c *client) FirstFetch() (offset int64, has bool) {
	return c.connection.FirstFetch(c.broker.topic, 0)
}
