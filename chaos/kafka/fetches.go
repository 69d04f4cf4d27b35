package kafka

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type topicPartition struct {
	topic     string
	partition int32
}

func (l *link) fetch(q *request, message *kmsg.FetchRequest) ([]byte, error) {
	l.followSession(message)
	l.mu.Lock()
	for tp := range l.fetching {
		if l.seen.fetches[tp.topic] == nil {
			l.seen.fetches[tp.topic] = map[int32]time.Time{}
		}
		l.seen.fetches[tp.topic][tp.partition] = time.Now()
	}
	l.mu.Unlock()
	message.MaxWaitMillis = min(message.MaxWaitMillis, int32(maxFetchWait.Milliseconds()))
	q.encode()
	return l.askForAddresses(q)
}

// followSession notes which partitions a fetch asks for. Within a fetch session, a request names only the changes.
func (l *link) followSession(message *kmsg.FetchRequest) {
	if message.SessionEpoch <= 0 || l.fetching == nil {
		l.fetching = map[topicPartition]bool{}
	}
	for _, t := range message.Topics {
		for _, p := range t.Partitions {
			l.fetching[topicPartition{l.topicName(t.Topic, t.TopicID), p.Partition}] = true
			l.firstFetches.LoadOrStore(topicPartition{l.topicName(t.Topic, t.TopicID), p.Partition}, p.FetchOffset)
		}
	}
	for _, t := range message.ForgottenTopics {
		for _, p := range t.Partitions {
			delete(l.fetching, topicPartition{l.topicName(t.Topic, t.TopicID), p})
		}
	}
}

// FailPartition puts an error for one partition into the consumer's next fetch reply that has records of another partition. A
// consumer that fetches the partition alone gets the error in place of its next records. Clients pass this error on to the
// application. The returned function reports whether such a reply came.
func (c *Connection) FailPartition(topic string, partition int32) (hit func() bool) {
	f := &partitionFault{topicPartition: topicPartition{topic, partition}}
	c.partitionFault.Store(f)
	return f.hit.Load
}

type partitionFault struct {
	topicPartition
	hit atomic.Bool
}

// failPartition applies [Connection.FailPartition] to a reply.
func (l *link) failPartition(r *kmsg.FetchResponse) {
	f := l.partitionFault.Load()
	if f == nil || !l.fetching[f.topicPartition] {
		return
	}
	isTarget := func(p kmsg.FetchResponseTopicPartition) bool { return p.Partition == f.partition }
	triggers := func(p kmsg.FetchResponseTopicPartition) bool {
		return len(p.RecordBatches) > 0 && (!isTarget(p) || len(l.fetching) == 1)
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		if l.topicName(t.Topic, t.TopicID) != f.topic || !slices.ContainsFunc(t.Partitions, triggers) {
			continue
		}
		if f.hit.Swap(true) {
			continue // the fault fires only once
		}
		failed := kmsg.NewFetchResponseTopicPartition()
		failed.Partition = f.partition
		failed.ErrorCode = kerr.UnknownServerError.Code
		failed.RecordBatches = []byte{}
		t.Partitions = append(slices.DeleteFunc(t.Partitions, isTarget), failed)
	}
}
