package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnPublish lets a function decide about each produce request. content is the keys, values and headers of its records.
//
// A refused request gets UNKNOWN_SERVER_ERROR, which clients do not retry by themselves. If loseAck is not nil, the broker gets the
// request, loseAck runs, and the connection ends in place of the reply.
func (c *Connection) OnPublish(decide func(content []byte) (refuse bool, loseAck func())) {
	c.onPublish.Store(&decide)
}

// allAcks is acks=all in a produce request.
const allAcks = -1

// LacksAcks reports whether a client has written to a topic without acks=all.
func (b *Broker) LacksAcks(topic string) (lacks bool) {
	b.withTraffic(topic, func(t *traffic) { lacks = t.lacksAcks })
	return lacks
}

func (l *link) produce(q *request, message *kmsg.ProduceRequest) (reply []byte, err error) {
	for _, t := range message.Topics {
		l.broker.withTraffic(l.topicName(t.Topic, t.TopicID), func(t *traffic) {
			t.isWritten = true
			t.lacksAcks = t.lacksAcks || message.Acks != allAcks
		})
	}
	var refuse bool
	var loseAck func()
	if decide := l.onPublish.Load(); decide != nil {
		refuse, loseAck = (*decide)(contentOf(message))
	}
	switch {
	case refuse && message.Acks == 0: // the client expects no reply, so the request is only dropped
	case refuse:
		reply = q.encodeReply(refusedProduce(message))
	case message.Acks == 0:
		_, err = l.upstream.Write(q.frame)
	default:
		reply, err = l.askForAddresses(q)
	}
	if loseAck != nil && err == nil {
		loseAck()
		return nil, errReplyLost
	}
	return reply, err
}

func contentOf(message *kmsg.ProduceRequest) (content []byte) {
	for _, t := range message.Topics {
		for _, p := range t.Partitions {
			batches := &kmsg.FetchResponseTopicPartition{RecordBatches: p.Records}
			read, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, batches, kgo.DefaultDecompressor(), nil)
			for _, r := range read.Records {
				content = fmt.Appendf(content, "%s\n%s\n%s\n", r.Key, r.Value, r.Headers)
			}
		}
	}
	return content
}

func refusedProduce(message *kmsg.ProduceRequest) kmsg.Response {
	response := message.ResponseKind().(*kmsg.ProduceResponse)
	for _, t := range message.Topics {
		topic := kmsg.NewProduceResponseTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			partition := kmsg.NewProduceResponseTopicPartition()
			partition.Partition = p.Partition
			partition.ErrorCode = kerr.UnknownServerError.Code
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}
