package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/effectonce/effectonce/chaos"
)

var errReplyLost = errors.New("kafka: the reply is lost on purpose")

// commit asks OnCommit what happens to an OffsetCommit.
func (l *link) commit(q *request, message *kmsg.OffsetCommitRequest) ([]byte, error) {
	answer := chaos.Pass
	if l.options.OnCommit != nil {
		for _, t := range message.Topics {
			for _, p := range t.Partitions {
				answer = max(answer, l.options.OnCommit(Commit{message.Group, l.topicName(t.Topic, t.TopicID), p.Partition, p.Offset}))
			}
		}
	}
	if answer == chaos.Refuse {
		return q.encodeReply(refusal(message)), nil
	}
	reply, err := l.forward(q)
	if err != nil {
		return nil, err
	}
	if err := l.reportCommitted(q, message, reply); err != nil {
		return nil, err
	}
	if answer == chaos.LoseReply {
		return nil, errReplyLost
	}
	return reply, nil
}

// refusal answers every partition of a commit with REQUEST_TIMED_OUT, which a real broker also answers while the group is stable.
func refusal(message *kmsg.OffsetCommitRequest) kmsg.Response {
	response := message.ResponseKind().(*kmsg.OffsetCommitResponse)
	for _, t := range message.Topics {
		topic := kmsg.NewOffsetCommitResponseTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			partition := kmsg.NewOffsetCommitResponseTopicPartition()
			partition.Partition, partition.ErrorCode = p.Partition, kerr.RequestTimedOut.Code
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// reportCommitted calls Committed for each partition that the broker has accepted.
func (l *link) reportCommitted(q *request, message *kmsg.OffsetCommitRequest, reply []byte) error {
	if l.options.Committed == nil {
		return nil
	}
	decoded, err := q.decodeReply(reply)
	if err != nil {
		return err
	}
	type partition struct {
		topic  string
		number int32
	}
	accepted := map[partition]bool{}
	for _, t := range decoded.(*kmsg.OffsetCommitResponse).Topics {
		for _, p := range t.Partitions {
			accepted[partition{l.topicName(t.Topic, t.TopicID), p.Partition}] = p.ErrorCode == 0
		}
	}
	for _, t := range message.Topics {
		name := l.topicName(t.Topic, t.TopicID)
		l.broker.noteReader(message.Group, name)
		for _, p := range t.Partitions {
			if accepted[partition{name, p.Partition}] {
				l.options.Committed(Commit{message.Group, name, p.Partition, p.Offset})
			}
		}
	}
	return nil
}
