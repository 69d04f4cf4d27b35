package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// prepare copies the topics of a request that the cluster has and the space has not. It sends the request itself if the client
// may not know the copy's leader.
func (c *crossing) prepare(q *request, topics []string) (reply []byte, isSent bool, err error) {
	c.copying.Lock()
	defer c.copying.Unlock()
	if _, creates := q.message.(*kmsg.CreateTopicsRequest); creates || len(topics) == 0 {
		return nil, false, nil
	}
	ctx, cancel := context.WithTimeout(c.life, requestTimeout)
	defer cancel()
	for _, topic := range topics {
		if _, isKnown := c.copied[topic]; isKnown || !canBeCopied(topic) {
			continue
		}
		if c.copied[topic], err = c.copyTopic(ctx, topic); err != nil {
			c.fail(fmt.Errorf("kafka: make an empty copy of the topic %q for this test: %w", topic, err))
			return nil, false, err
		}
	}
	if p, is := q.message.(*kmsg.ProduceRequest); is && c.isKafkaGo && len(topics) == 1 && c.copied[topics[0]] && len(p.Topics[0].Partitions) == 1 {
		reply, err = c.writeAtLeader(ctx, q, p)
		return reply, true, err
	}
	return nil, false, nil
}

func canBeCopied(topic string) bool {
	return !strings.HasPrefix(topic, kitPrefix) && !strings.HasPrefix(topic, "__")
}

// copyTopic gives the space an empty topic with the partitions and settings of the cluster's topic of that name.
func (s *space) copyTopic(ctx context.Context, topic string) (exists bool, err error) {
	listed, err := s.lender.ListTopics(ctx, topic)
	original := listed[topic]
	if err != nil || len(original.Partitions) == 0 {
		return false, unlessDenied(err)
	}
	described, err := s.lender.DescribeTopicConfigs(ctx, topic)
	if unlessDenied(err) != nil {
		return false, err
	}
	settings := map[string]*string{}
	for _, resource := range described {
		for _, c := range resource.Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil {
				settings[c.Key] = c.Value
			}
		}
	}
	name := s.inCluster(topic)
	_, err = s.lender.CreateTopic(ctx, int32(len(original.Partitions)), int16(original.Partitions.NumReplicas()), settings, name)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return false, err
	}
	return true, s.lender.awaitLeaders(ctx, name)
}

// unlessDenied lets the space do without what the cluster's ACLs hide.
func unlessDenied(err error) error {
	if _, isDenied := errors.AsType[*kadm.AuthError](err); isDenied {
		return nil
	}
	return err
}

// awaitLeaders waits for a new topic, which a cluster creates in the background.
func (l lender) awaitLeaders(ctx context.Context, topic string) error {
	for {
		listed, err := l.ListTopics(ctx, topic)
		partitions := listed[topic].Partitions.Sorted()
		if err != nil || len(partitions) > 0 && !slices.ContainsFunc(partitions, func(p kadm.PartitionDetail) bool { return p.Leader < 0 }) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryDelay):
		}
	}
}

// kafkaGoMetadata is the version in which the Transport of kafka-go lists topics, after ApiVersions in version 0.
const kafkaGoMetadata = 8

// standIns returns the topics that a client sees although the space has no copy of them yet. Only kafka-go gets any: its Writer
// never asks for a topic by name, and refuses to write to one that is missing in the list of all topics.
func (c *crossing) standIns(request kmsg.Request, response kmsg.Response) (found []kmsg.MetadataResponseTopic) {
	asked, is := request.(*kmsg.MetadataRequest)
	if !is || asked.Topics != nil || !c.isKafkaGo || asked.Version < kafkaGoMetadata {
		return nil
	}
	all := response.(*kmsg.MetadataResponse).Topics
	exists := map[string]bool{}
	for _, t := range all {
		if t.Topic != nil {
			exists[*t.Topic] = true
		}
	}
	for _, t := range all {
		if t.Topic != nil && canBeCopied(*t.Topic) && !exists[c.inCluster(*t.Topic)] {
			t.TopicID = topicID{}
			found = append(found, t)
		}
	}
	return found
}

// writeAtLeader sends a write to the leader of a copy, because a stand-in has the leaders of the original.
func (s *space) writeAtLeader(ctx context.Context, q *request, p *kmsg.ProduceRequest) ([]byte, error) {
	topic := p.Topics[0].Topic
	m, err := s.lender.Metadata(ctx, topic)
	if err != nil {
		return nil, err
	}
	leader := m.Topics[topic].Partitions[p.Topics[0].Partitions[0].Partition].Leader
	at := max(0, slices.IndexFunc(m.Brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == leader })) // any node can say that there is none
	node, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(m.Brokers[at].Host, strconv.Itoa(int(m.Brokers[at].Port))))
	if err != nil {
		return nil, err
	}
	defer node.Close()
	defer context.AfterFunc(ctx, func() { node.Close() })()
	if p.Acks == 0 { // only a reply says when the connection may end
		p.Acks = 1
		q.encode()
		p.Acks = 0
	}
	return q.exchange(node)
}
