package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnRequest lets a function decide about each write, offset commit and request of a transaction. A name reads as
// "publish to orders", "commit of orders" or "request AddOffsetsToTxn".
//
// A refused write gets UNKNOWN_SERVER_ERROR. A transaction whose commit is refused aborts, and its producer is fenced, as
// after its timeout. Any other refused request is lost with its connection. A lost reply ends the connection, too.
func (c *Connection) OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool)) {
	c.onRequest.Store(&decide)
}

var errRequestLost = errors.New("kafka: the request is lost on purpose")

func (l *link) answerOrBreak(q *request) ([]byte, error) {
	if err := decodeIfRead(q); err != nil {
		return nil, err
	}
	refuse, loseReply := l.faultFor(q)
	if refuse {
		return l.refuseRequest(q)
	}
	reply, err := l.answer(q)
	if loseReply && err == nil {
		return nil, errReplyLost
	}
	return reply, err
}

// faultFor asks the function of [Connection.OnRequest] about each name of a request, until it chooses a fault.
func (l *link) faultFor(q *request) (refuse, loseReply bool) {
	decide := l.onRequest.Load()
	if decide == nil {
		return false, false
	}
	for _, name := range l.namesOf(q) {
		refuse, loseReply = (*decide)(name, expectsReply(q.message))
		if refuse || loseReply {
			break
		}
	}
	return refuse, loseReply
}

// namesOf returns the names under which OnRequest sees a request. A write or an offset commit has one for each topic.
func (l *link) namesOf(q *request) (names []string) {
	switch message := q.message.(type) {
	case *kmsg.ProduceRequest:
		for _, t := range message.Topics {
			names = append(names, "publish to "+l.topicName(t.Topic, t.TopicID))
		}
	case *kmsg.OffsetCommitRequest:
		for _, t := range message.Topics {
			names = append(names, "commit of "+l.topicName(t.Topic, t.TopicID))
		}
	case *kmsg.EndTxnRequest:
		if message.Commit {
			return []string{"commit of a transaction"}
		}
		return []string{"abort of a transaction"}
	case *kmsg.AddPartitionsToTxnRequest, *kmsg.AddOffsetsToTxnRequest, *kmsg.TxnOffsetCommitRequest:
		return []string{"request " + kmsg.NameForKey(message.Key())}
	}
	return names
}

func (l *link) refuseRequest(q *request) ([]byte, error) {
	switch message := q.message.(type) {
	case *kmsg.ProduceRequest:
		if expectsReply(q.message) {
			return q.encodeReply(refusedProduce(message)), nil
		}
	case *kmsg.EndTxnRequest:
		if message.Commit {
			return l.abortAndFence(q, message)
		}
	}
	return nil, errRequestLost
}

// abortAndFence aborts a transaction in place of its commit, and answers as after the transaction's timeout.
func (l *link) abortAndFence(q *request, message *kmsg.EndTxnRequest) ([]byte, error) {
	message.Commit = false
	q.encode()
	if _, err := l.endTransaction(q, message); err != nil {
		return nil, err
	}
	const firstVersionWithFenced = 2
	response := message.ResponseKind().(*kmsg.EndTxnResponse)
	response.ErrorCode = kerr.ProducerFenced.Code
	if message.Version < firstVersionWithFenced {
		response.ErrorCode = kerr.InvalidProducerEpoch.Code
	}
	return q.encodeReply(response), nil
}
