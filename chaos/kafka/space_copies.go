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

// copyMissingTopics copies those topics of a request that exist in the cluster, but not yet in the space. It sends the
// request itself if the client may not know the copy's leader.
func (c *boundaryConn) copyMissingTopics(q *request, topics []string) (reply []byte, isSent bool, err error) {
	c.copying.Lock()
	defer c.copying.Unlock()
	if _, creates := q.message.(*kmsg.CreateTopicsRequest); creates || len(topics) == 0 {
		return nil, false, nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
	defer cancel()
	for _, topic := range topics {
		if _, isKnown := c.copied[topic]; isKnown || !canBeCopied(topic) {
			continue
		}
		c.copied[topic], err = c.copyTopic(ctx, topic)
		if err != nil {
			c.fail(fmt.Errorf("kafka: make an empty copy of the topic %q for this test: %w", topic, err))
			return nil, false, err
		}
	}
	produce, isProduce := q.message.(*kmsg.ProduceRequest)
	if !isProduce || !c.isKafkaGo {
		return nil, false, nil
	}
	toOnePartitionOfCopy := len(topics) == 1 && c.copied[topics[0]] && len(produce.Topics[0].Partitions) == 1
	if !toOnePartitionOfCopy {
		return nil, false, nil
	}
	reply, err = c.writeAtLeader(ctx, q, produce)
	return reply, true, err
}

func canBeCopied(topic string) bool {
	return !strings.HasPrefix(topic, kitPrefix) && !strings.HasPrefix(topic, "__")
}

// copyTopic gives the space an empty topic with the partitions and settings of the cluster's topic of that name.
func (s *space) copyTopic(ctx context.Context, topic string) (exists bool, err error) {
	listed, err := s.admin.ListTopics(ctx, topic)
	original := listed[topic]
	if err != nil || len(original.Partitions) == 0 {
		return false, unlessDenied(err)
	}
	described, err := s.admin.DescribeTopicConfigs(ctx, topic)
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
	partitions := int32(len(original.Partitions))
	replicas := int16(original.Partitions.NumReplicas())
	_, err = s.admin.CreateTopic(ctx, partitions, replicas, settings, name)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return false, err
	}
	return true, s.admin.awaitLeaders(ctx, name)
}

// unlessDenied drops an authorization error, because the space can do without what the cluster's ACLs hide.
func unlessDenied(err error) error {
	if _, isDenied := errors.AsType[*kadm.AuthError](err); isDenied {
		return nil
	}
	return err
}

// awaitLeaders waits for a new topic, which a cluster creates in the background.
func (a clusterAdmin) awaitLeaders(ctx context.Context, topic string) error {
	lacksLeader := func(p kadm.PartitionDetail) bool { return p.Leader < 0 }
	for {
		listed, err := a.ListTopics(ctx, topic)
		if err != nil {
			return err
		}
		partitions := listed[topic].Partitions.Sorted()
		if len(partitions) > 0 && !slices.ContainsFunc(partitions, lacksLeader) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryDelay):
		}
	}
}

// kafkaGoMetadataVersion is the version in which kafka-go's Transport lists topics, after ApiVersions in version 0.
const kafkaGoMetadataVersion = 8

// placeholderTopics returns the topics that a client sees although the space has no copy of them yet. Only kafka-go gets
// any: its Writer never asks for a topic by name, and refuses to write to one that is missing in the list of all topics.
func (c *boundaryConn) placeholderTopics(request kmsg.Request, response kmsg.Response) (placeholders []kmsg.MetadataResponseTopic) {
	metadata, isMetadata := request.(*kmsg.MetadataRequest)
	listsAllTopics := isMetadata && metadata.Topics == nil
	if !listsAllTopics || !c.isKafkaGo || metadata.Version < kafkaGoMetadataVersion {
		return nil
	}
	topics := response.(*kmsg.MetadataResponse).Topics
	exists := map[string]bool{}
	for _, t := range topics {
		if t.Topic != nil {
			exists[*t.Topic] = true
		}
	}
	for _, t := range topics {
		if t.Topic != nil && canBeCopied(*t.Topic) && !exists[c.inCluster(*t.Topic)] {
			t.TopicID = topicID{}
			placeholders = append(placeholders, t)
		}
	}
	return placeholders
}

// writeAtLeader sends a write to the leader of a copy, because a placeholder has the leaders of the original.
func (s *space) writeAtLeader(ctx context.Context, q *request, p *kmsg.ProduceRequest) ([]byte, error) {
	topic := p.Topics[0].Topic
	m, err := s.admin.Metadata(ctx, topic)
	if err != nil {
		return nil, err
	}
	partition := p.Topics[0].Partitions[0].Partition
	leader := m.Topics[topic].Partitions[partition].Leader
	i := slices.IndexFunc(m.Brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == leader })
	if i < 0 {
		i = 0 // any node can answer that there is no leader
	}
	address := net.JoinHostPort(m.Brokers[i].Host, strconv.Itoa(int(m.Brokers[i].Port)))
	node, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer node.Close()
	stop := context.AfterFunc(ctx, func() { node.Close() })
	defer stop()
	if p.Acks == 0 { // only a reply says when the connection may end
		p.Acks = 1
		q.encode()
		p.Acks = 0 // the client still expects no reply
	}
	return q.exchange(node)
}
