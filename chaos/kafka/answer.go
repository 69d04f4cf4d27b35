package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// decodeIfRead decodes the requests that [link.answer] reads.
func decodeIfRead(q *request) error {
	switch kmsg.Key(q.message.Key()) {
	case kmsg.Metadata, kmsg.FindCoordinator, kmsg.Produce, kmsg.Fetch, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat,
		kmsg.LeaveGroup, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		return q.decode()
	}
	return nil
}

// answer returns the reply to a request, nil if the consumer expects none. Most requests pass unread.
func (l *link) answer(q *request) ([]byte, error) {
	switch message := q.message.(type) {
	case *kmsg.ApiVersionsRequest:
		return l.versions(q)
	case *kmsg.MetadataRequest:
		return l.metadata(q, message)
	case *kmsg.FindCoordinatorRequest:
		return l.findCoordinator(q, message)
	case *kmsg.DescribeClusterRequest:
		return l.askForAddresses(q)
	case *kmsg.ProduceRequest:
		return l.produce(q, message)
	case *kmsg.FetchRequest:
		return l.fetch(q, message)
	case *kmsg.JoinGroupRequest:
		return l.join(q, message)
	case *kmsg.SyncGroupRequest:
		return l.syncGroup(q)
	case *kmsg.HeartbeatRequest, *kmsg.LeaveGroupRequest:
		return l.membership(q)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return nil, errors.ErrUnsupported // see versions; a broker ends the connection, too
	case *kmsg.OffsetCommitRequest:
		return l.commit(q, message)
	case *kmsg.OffsetFetchRequest:
		return l.fetchOffsets(q)
	case *kmsg.TxnOffsetCommitRequest:
		return l.commitInTransaction(q, message)
	case *kmsg.EndTxnRequest:
		return l.endTransaction(q, message)
	case *kmsg.SASLHandshakeRequest:
		return nil, notKafkaError("SASL")
	}
	return l.forward(q)
}

// versions answers which requests the broker understands. It leaves out what the proxy cannot read: versions that are newer
// than its own, and the newer protocols for groups, whose members it does not know. Like a broker with default settings, it takes
// no metrics: each of a test's many clients would allocate a compressor for them.
func (l *link) versions(q *request) ([]byte, error) {
	reply, err := l.forward(q)
	if err != nil {
		return nil, err
	}
	r := kbin.Reader{Src: reply[sizeBytes+correlationBytes:]}
	if r.Int16() == kerr.UnsupportedVersion.Code {
		q.message.SetVersion(0) // a broker that does not know the version answers in the oldest one
	}
	decoded, err := q.decodeReply(reply)
	if err != nil {
		return nil, err
	}
	response := decoded.(*kmsg.ApiVersionsResponse)
	offered := response.ApiKeys[:0]
	for _, key := range response.ApiKeys {
		isOfMetrics := key.ApiKey == kmsg.GetTelemetrySubscriptions.Int16() || key.ApiKey == kmsg.PushTelemetry.Int16()
		if known := kmsg.RequestForKey(key.ApiKey); known != nil && !withoutJoin(kmsg.Key(key.ApiKey)) && !isOfMetrics {
			key.MaxVersion = min(key.MaxVersion, known.MaxVersion())
			offered = append(offered, key)
		}
	}
	response.ApiKeys = offered
	return q.encodeReply(response), nil
}

// withoutJoin says whether a request belongs to a group protocol that has no JoinGroup.
func withoutJoin(key kmsg.Key) bool {
	switch key {
	case kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupHeartbeat, kmsg.ShareGroupDescribe, kmsg.ShareFetch,
		kmsg.ShareAcknowledge:
		return true
	}
	return false
}

func (l *link) metadata(q *request, message *kmsg.MetadataRequest) ([]byte, error) {
	l.mu.Lock()
	for _, t := range message.Topics {
		if t.Topic != nil {
			l.seen.asked[*t.Topic] = true
		}
	}
	l.mu.Unlock()
	return l.askForAddresses(q)
}
