package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/kafka"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

type broker struct {
	kafka        *kafka.Broker
	topic, group string
	partitions   int
	shownTopic   string    // the same in each plan
	readTopics   *sync.Map // see [source]

	fakeWitness *interference.Witness // nil on a real cluster

	publishing sync.Mutex
	own        map[position]bool // of the kit's messages
}

const (
	topicName = "orders"
	groupName = "orders-consumer"
)

// EnvBrokers is the setting that names a real cluster.
const EnvBrokers = "EFFECTONCE_KAFKA_BROKERS"

type source struct {
	t     testing.TB
	swept sync.Once

	asked   sync.Once
	version string

	readTopics sync.Map // by a group, in any plan
}

// startBroker uses the cluster that [EnvBrokers] names, a list of host:port with commas, or starts a broker in this
// process. Unless the team names its topic, each plan has another name, because a loop may keep the offsets of its topics in a
// database that all plans share.
func (s *source) startBroker(ctx context.Context, l *adapters.Loop, partitions int) (_ adapters.Broker, err error) {
	b := &broker{shownTopic: cmp.Or(l.Topic, topicName), partitions: partitions, own: map[position]bool{}, readTopics: &s.readTopics}
	name, isShared := solo.Name(ctx)
	topic, group := topicName+"-"+strings.ToLower(name), groupName
	if cluster := os.Getenv(EnvBrokers); cluster != "" {
		var prefix string // with it, env.Topic and env.Group are harmless in a client that ignores env.Brokers
		b.kafka, prefix, err = s.borrow(ctx, strings.Split(cluster, ","))
		if group = prefix + groupName; !isShared {
			topic = prefix + topicName
		}
	} else {
		b.kafka, err = kafka.Start()
		b.fakeWitness = interference.Of(ctx)
	}
	b.topic, b.group = cmp.Or(l.Topic, topic), cmp.Or(l.Group, group)
	if err != nil {
		return nil, err
	}
	s.asked.Do(func() { s.version = b.kafka.Version(ctx) })
	interference.Of(ctx).RanOn(s.version)
	if err := errors.Join(b.kafka.CreateTopic(ctx, b.topic, partitions), b.commitStart(ctx, 0)); err != nil {
		return nil, errors.Join(err, b.kafka.Close())
	}
	return b, nil
}

// borrow also removes what killed runs left, once in a test. The test goes on if that is impossible.
func (s *source) borrow(ctx context.Context, addresses []string) (*kafka.Broker, string, error) {
	s.swept.Do(func() {
		if removed, err := kafka.RemoveAbandoned(ctx, addresses); err != nil {
			s.t.Logf("what killed runs left in the cluster of %s may stay: %v", EnvBrokers, err)
		} else if removed > 0 {
			s.t.Logf("removed the topics and groups of %d plans of killed runs from the cluster of %s", removed, EnvBrokers)
		}
	})
	return kafka.Borrow(ctx, addresses)
}

const newTopicGap = "a first write to a new topic that fails, because this broker creates a topic at once. " +
	"Kafka first answers that the topic or its leader is unknown"

func (b *broker) topics(ctx context.Context) ([]string, error) {
	topics, err := b.kafka.Topics(ctx)
	isNew := func(topic string) bool { return topic != b.topic && !isInternal(topic) }
	if b.fakeWitness != nil && slices.ContainsFunc(topics, isNew) {
		b.fakeWitness.Hides(newTopicGap)
	}
	return topics, err
}

// commitStart commits the start of each partition. Otherwise a client that begins at the newest message would miss those that
// were published before it joined.
func (b *broker) commitStart(ctx context.Context, offset int64) error {
	start := map[int32]int64{}
	for p := range b.partitions {
		start[int32(p)] = offset
	}
	return b.kafka.Commit(ctx, b.group, b.topic, start)
}

func (b *broker) SkipTo(ctx context.Context, offset int64) error {
	for p := range b.partitions {
		if err := b.kafka.SkipTo(ctx, b.topic, int32(p), offset); err != nil {
			return err
		}
	}
	return b.commitStart(ctx, offset)
}

func (b *broker) Send(ctx context.Context, m adapters.Outgoing) (int64, error) {
	r := &kgo.Record{Topic: b.topic, Partition: int32(m.Partition), Key: m.Key, Value: m.Body}
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(m.Headers[name])})
	}
	b.publishing.Lock()
	defer b.publishing.Unlock()
	offset, err := b.kafka.PublishRecord(ctx, r)
	if err == nil {
		b.own[position{r.Partition, offset}] = true
	}
	return offset, err
}

func (b *broker) Committed(ctx context.Context) (all []adapters.Progress, err error) {
	offsets, err := b.committed(ctx, b.group, b.topic)
	for _, next := range offsets {
		all = append(all, adapters.Progress{Next: next})
	}
	return all, err
}

// committed returns the offset of the next message that a group will read, for each partition; -1: the group has none.
func (b *broker) committed(ctx context.Context, group, topic string) ([]int64, error) {
	found, err := b.kafka.Committed(ctx, group, topic)
	if err != nil {
		return nil, err
	}
	var offsets []int64
	for partition, offset := range found {
		for len(offsets) <= int(partition) {
			offsets = append(offsets, -1)
		}
		offsets[partition] = offset
	}
	return offsets, nil
}

func (b *broker) Rewind(ctx context.Context, partition int, offset int64) error {
	return b.kafka.Commit(ctx, b.group, b.topic, map[int32]int64{int32(partition): offset})
}

func (b *broker) Close() error { return b.kafka.Close() }

type client struct {
	broker     *broker
	connection *kafka.Connection
}

func (b *broker) Connect(_ context.Context, hooks adapters.CommitHooks) (adapters.BrokerProxy, error) {
	ofPlan := func(c kafka.Commit) bool {
		return c.Group == b.group && c.Topic == b.topic && int(c.Partition) < b.partitions
	}
	connection, err := b.kafka.Connect(kafka.Options{
		BeginsAtZero: func(topic string) bool { return topic != b.topic }, // as commitStart does for that one
		OnCommit: func(c kafka.Commit) adapters.CommitAnswer {
			if !ofPlan(c) {
				return adapters.PassCommit
			}
			return hooks.Before(adapters.Commit{Partition: int(c.Partition), Next: c.Offset})
		},
		Committed: func(c kafka.Commit) {
			if ofPlan(c) {
				hooks.After(adapters.Commit{Partition: int(c.Partition), Next: c.Offset})
			}
		},
	})
	return &client{b, connection}, err
}

func (c *client) Cut(ctx context.Context) {
	c.connection.Cut()
	_ = c.connection.Expire(ctx) // otherwise its partitions would wait for the end of its session
}

func (c *client) Expire(ctx context.Context) error { return c.connection.Expire(ctx) }

func (c *client) Trouble() string {
	joined, asked, fetched := c.connection.Joined(), c.connection.Asked(), c.connection.Fetched()
	switch {
	case c.connection.NotKafka() != "":
		return fmt.Sprintf("it speaks %s to the broker, which has neither encryption nor a login", c.connection.NotKafka())
	case c.connection.Requests() == 0:
		return "it has never connected to the broker of this test; use env.Brokers"
	case len(joined) > 0 && !slices.Contains(joined, c.broker.group):
		return fmt.Sprintf("it has joined the group %q, and the messages of this test are for %q; use env.Group, or the option kafkatest.Group", joined[0], c.broker.group)
	case len(fetched) > 0 && !slices.Contains(fetched, c.broker.topic):
		return fmt.Sprintf("it reads the topic %q, and the messages of this test are in %q; use env.Topic, or the option kafkatest.Topic", fetched[0], c.broker.topic)
	case len(asked) > 0 && !slices.Contains(asked, c.broker.topic):
		return fmt.Sprintf("it looks for the topic %q, and the messages of this test are in %q; use env.Topic, or the option kafkatest.Topic", asked[0], c.broker.topic)
	case c.activity().AwaitsKIP848:
		return "it has looked for its group, but never sent JoinGroup; the broker of this test does not offer the group protocol of KIP-848, so set group.protocol=classic in the test"
	case len(joined) == 0:
		return "it has not joined a group of consumers; set the group to env.Group"
	}
	return ""
}

func (c *client) activity() kafka.Activity {
	return c.connection.Activity(c.broker.group, c.broker.topic)
}

func (c *client) IsConsuming() bool { return c.activity().IsMember }

func (c *client) HasFetched() bool { return len(c.activity().Fetches) > 0 }

func (c *client) Seen() string {
	a := c.activity()
	text := "not a member of the group"
	if a.IsMember {
		text = "a member of the group"
	}
	text += "; last heartbeat " + ago(a.Heartbeat)
	for p := range int32(c.broker.partitions) {
		text += fmt.Sprintf("; last fetch of partition %d %s", p, ago(a.Fetches[p]))
	}
	return text
}

func ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return fmt.Sprintf("%.1fs ago", time.Since(t).Seconds())
}

func (c *client) Received() string {
	if offset, any := c.connection.Received(c.broker.topic); any {
		return fmt.Sprintf("offset %d", offset)
	}
	return ""
}

func (c *client) Close() error { return c.connection.Close() }
