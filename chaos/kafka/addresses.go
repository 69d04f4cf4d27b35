package kafka

import (
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// produceNamesLeader is the version from which on the reply names the new leader.
const produceNamesLeader = 10

// askForAddresses forwards a request and replaces the nodes' addresses in the reply by those of the proxy.
func (l *link) askForAddresses(q *request) ([]byte, error) {
	reply, err := l.forward(q)
	if err != nil {
		return nil, err
	}
	if _, writes := q.message.(*kmsg.ProduceRequest); writes && q.message.GetVersion() < produceNamesLeader {
		return reply, nil
	}
	response, err := q.decodeReply(reply)
	if err != nil {
		return nil, err
	}
	if err := l.replaceAddresses(response); err != nil {
		return nil, err
	}
	return q.encodeReply(response), nil
}

// address points to an address inside a reply.
type address struct {
	host *string
	port *int32
}

func (l *link) replaceAddresses(response kmsg.Response) error {
	var found []address
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		l.learnTopics(r)
		l.tellMissingTopics(r)
		for i := range r.Brokers {
			found = append(found, address{&r.Brokers[i].Host, &r.Brokers[i].Port})
		}
	case *kmsg.FindCoordinatorResponse:
		found = append(found, address{&r.Host, &r.Port}) // up to version 3
		for i := range r.Coordinators {
			found = append(found, address{&r.Coordinators[i].Host, &r.Coordinators[i].Port})
		}
	case *kmsg.DescribeClusterResponse:
		for i := range r.Brokers {
			found = append(found, address{&r.Brokers[i].Host, &r.Brokers[i].Port})
		}
	case *kmsg.ProduceResponse:
		for i := range r.Brokers {
			found = append(found, address{&r.Brokers[i].Host, &r.Brokers[i].Port})
		}
	case *kmsg.FetchResponse:
		l.failPartition(r)
		l.learnRecords(r)
		for i := range r.Brokers {
			found = append(found, address{&r.Brokers[i].Host, &r.Brokers[i].Port})
		}
	}
	for _, a := range found {
		if *a.host == "" {
			continue // the reply is an error
		}
		own, err := l.addressFor(net.JoinHostPort(*a.host, strconv.Itoa(int(*a.port))))
		if err != nil {
			return err
		}
		*a.host, *a.port = own.IP.String(), int32(own.Port)
	}
	return nil
}

func (l *link) learnTopics(r *kmsg.MetadataResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range r.Topics {
		if t.Topic != nil {
			l.seen.topicNames[t.TopicID] = *t.Topic
		}
	}
}

// OnMissingTopic calls a function whenever the broker tells the client that a topic does not exist. A write to such a topic ends
// there, so no produce request shows it.
func (c *Connection) OnMissingTopic(notify func(name string)) { c.onMissingTopic.Store(&notify) }

func (l *link) tellMissingTopics(r *kmsg.MetadataResponse) {
	notify := l.onMissingTopic.Load()
	if notify == nil {
		return
	}
	for _, t := range r.Topics {
		if t.Topic != nil && t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			(*notify)(*t.Topic)
		}
	}
}
