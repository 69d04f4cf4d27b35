package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// transaction holds the offsets that a consumer commits in a transaction of its producer.
type transaction struct {
	producer int64
	epoch    int16
	commits  []Commit
}

// commitInTransaction notes offsets that count once their transaction has committed.
func (l *link) commitInTransaction(q *request, message *kmsg.TxnOffsetCommitRequest) ([]byte, error) {
	var commits []Commit
	for _, t := range message.Topics {
		for _, p := range t.Partitions {
			commits = append(commits, Commit{message.Group, l.topicName(t.Topic, t.TopicID), p.Partition, p.Offset})
		}
	}
	l.mu.Lock()
	earlier := l.transactions[message.TransactionalID].commits
	l.transactions[message.TransactionalID] = transaction{message.ProducerID, message.ProducerEpoch, append(earlier, commits...)}
	l.mu.Unlock()
	return l.forward(q)
}

// endTransaction reports the offsets of a transaction that has committed.
func (l *link) endTransaction(q *request, message *kmsg.EndTxnRequest) ([]byte, error) {
	reply, err := l.forward(q)
	if err != nil {
		return nil, err
	}
	response, err := q.decodeReply(reply)
	if err != nil || response.(*kmsg.EndTxnResponse).ErrorCode != 0 {
		return reply, err
	}
	l.mu.Lock()
	ended := l.transactions[message.TransactionalID]
	delete(l.transactions, message.TransactionalID)
	l.mu.Unlock()
	for _, c := range ended.commits {
		if message.Commit && l.options.Committed != nil {
			l.options.Committed(c)
		}
	}
	return reply, nil
}

// abortAll ends the open transactions of a dead consumer, as the broker does after their timeout. Until then no other consumer
// gets the offsets of its group.
func (c *Connection) abortAll(ctx context.Context) (err error) {
	c.mu.Lock()
	open := c.transactions
	c.transactions = map[string]transaction{}
	c.mu.Unlock()
	for id, t := range open {
		request := kmsg.NewPtrEndTxnRequest()
		request.TransactionalID, request.ProducerID, request.ProducerEpoch = id, t.producer, t.epoch
		response, failed := request.RequestWith(ctx, c.broker.client)
		if failed == nil {
			failed = kerr.ErrorForCode(response.ErrorCode)
		}
		if failed != nil && !errors.Is(failed, kerr.InvalidTxnState) && !errors.Is(failed, kerr.InvalidProducerEpoch) { // it has ended
			err = errors.Join(err, fmt.Errorf("kafka: abort transaction %q: %w", id, failed))
		}
	}
	return err
}
