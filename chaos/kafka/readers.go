package kafka

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// traffic is what consumers have done with a topic.
type traffic struct {
	isWritten bool
	lacksAcks bool
	groups    map[string]bool
	replies   []fetchReply
}

// fetchReply is a reply to a fetch that had records of a partition.
type fetchReply struct {
	partition int32
	end       int64 // the partition's high watermark
	at        time.Time
}

func (b *Broker) withTraffic(topic string, do func(*traffic)) {
	b.following.Lock()
	defer b.following.Unlock()
	if b.traffic[topic] == nil {
		b.traffic[topic] = &traffic{groups: map[string]bool{}}
	}
	do(b.traffic[topic])
}

// Traffic returns the groups in which consumers have read a topic, and whether a consumer has written to it.
func (b *Broker) Traffic(topic string) (groups []string, isWritten bool) {
	b.withTraffic(topic, func(t *traffic) {
		groups = slices.Sorted(maps.Keys(t.groups))
		isWritten = t.isWritten
	})
	return groups, isWritten
}

// ReadAt returns when a consumer first got a record; zero: none has.
func (b *Broker) ReadAt(topic string, r *kgo.Record) (at time.Time) {
	b.withTraffic(topic, func(t *traffic) {
		first := slices.IndexFunc(t.replies, func(f fetchReply) bool { return f.partition == r.Partition && f.end > r.Offset })
		if first >= 0 {
			at = t.replies[first].at
		}
	})
	return at
}

func (b *Broker) noteReader(group, topic string) {
	b.withTraffic(topic, func(t *traffic) { t.groups[group] = true })
}

func (b *Broker) noteSubscription(join *kmsg.JoinGroupRequest) {
	for _, protocol := range join.Protocols {
		var member kmsg.ConsumerMemberMetadata
		_ = member.ReadFrom(protocol.Metadata) // clients differ in the fields after the topics
		for _, topic := range member.Topics {
			b.noteReader(join.Group, topic)
		}
	}
}

// FirstFetch returns the offset at which the consumer began to read a partition.
func (c *Connection) FirstFetch(topic string, partition int32) (offset int64, has bool) {
	first, has := c.firstFetches.Load(topicPartition{topic, partition})
	offset, _ = first.(int64)
	return offset, has
}

// fetchOffsets applies [Options.BeginsAtZero].
func (l *link) fetchOffsets(q *request) ([]byte, error) {
	reply, err := l.forward(q)
	if err != nil || l.options.BeginsAtZero == nil {
		return reply, err
	}
	decoded, err := q.decodeReply(reply)
	if err != nil {
		return nil, err
	}
	defaultToZero := func(topic string, offset *int64) {
		if *offset < 0 && l.options.BeginsAtZero(topic) {
			*offset = 0
		}
	}
	response := decoded.(*kmsg.OffsetFetchResponse)
	for _, t := range response.Topics { // up to version 7
		for i := range t.Partitions {
			defaultToZero(t.Topic, &t.Partitions[i].Offset)
		}
	}
	for _, group := range response.Groups {
		for _, t := range group.Topics {
			for i := range t.Partitions {
				defaultToZero(l.topicName(t.Topic, t.TopicID), &t.Partitions[i].Offset)
			}
		}
	}
	return q.encodeReply(response), nil
}
