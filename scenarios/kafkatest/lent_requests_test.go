package kafkatest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/effectonce/effectonce/chaos/kafka"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// guest is a plan on a lent cluster. Its topic orders has one message.
type guest struct {
	*kafka.Broker
	ctx     context.Context
	brokers []string
}

func borrow(t *testing.T, cluster []string) guest {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	b, _, err := kafka.Borrow(ctx, cluster)
	testharness.Must(t, err)
	testharness.Must(t, b.CreateTopic(ctx, "orders", 1))
	_, err = b.PublishRecord(ctx, &kgo.Record{Topic: "orders", Value: []byte("own")})
	testharness.Must(t, err)
	c, err := b.Connect(kafka.Options{})
	testharness.Must(t, err)
	return guest{b, ctx, c.Brokers()}
}

// asGuest compares the cluster before and after a plan, and returns the error of its Close.
func (l *lent) asGuest(do func(guest)) (err error) {
	l.t.Helper()
	defer l.wantState(l.state())
	g := borrow(l.t, l.brokers)
	defer func() { err = g.Close() }()
	do(g)
	return nil
}

func (g guest) wantRecords(t *testing.T, topic string, want int) {
	t.Helper()
	if records, err := g.Records(g.ctx, topic); err != nil || len(records) != want {
		t.Errorf("%s has %d records, want %d: %v", topic, len(records), want, err)
	}
}

func TestGuestSeesOnlyItsOwn(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	for name, versions := range map[string]*kversion.Versions{"topic ids": kversion.Stable(), "names": kversion.V2_1_0()} {
		t.Run(name, func(t *testing.T) {
			l := lendCluster(t)
			testharness.Must(t, l.asGuest(func(g guest) {
				c := clientAt(t, g.brokers, kgo.MaxVersions(versions), kgo.ConsumeRegex(), kgo.ConsumeTopics(".*"), kgo.ConsumerGroup("billing"))
				defer c.Close()
				records := c.PollFetches(g.ctx).Records()
				testharness.Must(t, c.CommitRecords(g.ctx, records...))
				topics, err := kadm.NewClient(c).ListTopics(g.ctx)
				groups, groupsErr := kadm.NewClient(c).DescribeGroups(g.ctx)
				offsets, offsetsErr := kadm.NewClient(c).FetchOffsets(g.ctx, "billing")
				testharness.Must(t, errors.Join(err, groupsErr, offsetsErr))
				if len(records) != 1 || !slices.Equal(topics.Names(), []string{"orders"}) || len(groups) != 1 || len(offsets) != 1 || offsets["orders"][0].At != 1 {
					t.Errorf("%d records, topics %q, groups %q, offsets %v", len(records), topics.Names(), groups.Names(), offsets)
				}
			}))
		})
	}
}

func TestGuestFencesNobody(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	l := lendCluster(t)
	options := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.InstanceID("pod-0"), kgo.TransactionalID("billing-0"), kgo.DefaultProduceTopic("payments.dlq")}
	begin := func(brokers []string, topic string) *kgo.GroupTransactSession {
		s, err := kgo.NewGroupTransactSession(append(options, kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(topic))...)
		testharness.Must(t, err)
		t.Cleanup(s.Close)
		testharness.Must(t, errors.Join(s.PollFetches(t.Context()).Err(), s.Begin(), s.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr()))
		return s
	}
	commit := func(s *kgo.GroupTransactSession) {
		if committed, err := s.End(t.Context(), kgo.TryCommit); !committed {
			t.Errorf("not committed: %v", err)
		}
	}
	team := begin(l.brokers, "payments")
	testharness.Must(t, l.asGuest(func(g guest) {
		s := begin(g.brokers, "orders")
		defer s.Close()
		commit(s)
		g.wantRecords(t, "payments.dlq", 1)
		if offsets, err := g.Committed(g.ctx, "billing", "orders"); offsets[0] != 1 {
			t.Errorf("committed %v: %v", offsets, err)
		}
	}))
	commit(team)
}

func TestGuestChangesOnlyCopies(t *testing.T) {
	t.Parallel()
	l := lendCluster(t)
	testharness.Must(t, l.asGuest(func(g guest) {
		c := clientAt(t, g.brokers, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
		admin := kadm.NewClient(c)
		topics, err := admin.ListTopics(g.ctx, "payments.dlq", "missing")
		settings, settingsErr := admin.DescribeTopicConfigs(g.ctx, "payments.dlq")
		testharness.Must(t, errors.Join(err, settingsErr))
		isCopied := slices.ContainsFunc(settings[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.ms" && c.MaybeValue() == "86400000" })
		if len(topics["payments.dlq"].Partitions) != 2 || !isCopied || !errors.Is(topics["missing"].Err, kerr.UnknownTopicOrPartition) {
			t.Errorf("topics %v, settings %v", topics, settings)
		}
		testharness.Must(t, c.ProduceSync(g.ctx, &kgo.Record{Topic: "payments"}).FirstErr())
		testharness.Must(t, clientAt(t, g.brokers, kgo.ConsumeTopics("payments")).PollFetches(g.ctx).Err())
		g.wantRecords(t, "payments", 1)

		var all kadm.Offsets
		all.AddOffset("payments", 0, 1, -1)
		testharness.Must(t, admin.CommitAllOffsets(g.ctx, "billing", all))
		deleted, err := admin.DeleteRecords(g.ctx, all)
		testharness.Must(t, errors.Join(err, deleted.Error()))
		g.wantRecords(t, "payments", 0)
		_, offsetsErr := admin.DeleteOffsets(g.ctx, "billing", all.TopicsSet())
		_, alterErr := admin.AlterTopicConfigs(g.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "payments.dlq")
		_, growErr := admin.UpdatePartitions(g.ctx, 5, "payments.dlq")
		_, createErr := admin.CreateTopic(g.ctx, 1, 1, nil, "effectonce-results")
		_, groupErr := admin.DeleteGroups(g.ctx, "billing")
		_, topicErr := admin.DeleteTopic(g.ctx, "payments")
		testharness.Must(t, errors.Join(offsetsErr, alterErr, growErr, createErr, groupErr, topicErr))
		if _, err := admin.DeleteTopic(g.ctx, "payments"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("a deleted copy came back: %v", err)
		}
	}))
}

func TestForeignTopicIDLeadsNowhere(t *testing.T) {
	t.Parallel()
	l := lendCluster(t)
	topics, err := l.admin.ListTopics(t.Context())
	testharness.Must(t, err)
	id := topics["payments"].ID
	testharness.Must(t, l.asGuest(func(g guest) {
		c := clientAt(t, g.brokers)
		leader := c.Broker(int(topics["payments"].Partitions[0].Leader))
		found, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}).RequestWith(g.ctx, leader)
		testharness.Must(t, err)
		fetch := kmsg.NewPtrFetchRequest()
		fetch.Topics = []kmsg.FetchRequestTopic{{TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
		fetched, err := fetch.RequestWith(g.ctx, leader)
		testharness.Must(t, err)
		deleted, err := (&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}).RequestWith(g.ctx, c)
		testharness.Must(t, err)
		codes := []int16{found.Topics[0].ErrorCode, fetched.Topics[0].Partitions[0].ErrorCode, deleted.Topics[0].ErrorCode}
		if !slices.Equal(codes, slices.Repeat([]int16{kerr.UnknownTopicID.Code}, 3)) || fetched.Topics[0].TopicID != id {
			t.Errorf("error codes %v for the id %v", codes, fetched.Topics[0].TopicID)
		}
	}))
}

func TestRequestsBeyondTheGuestAreRefused(t *testing.T) {
	t.Parallel()
	for want, request := range map[string]kmsg.Request{
		"ElectLeaders":              kmsg.NewPtrElectLeadersRequest(),
		"DeleteACLs":                kmsg.NewPtrDeleteACLsRequest(),
		"AlterPartitionAssignments": kmsg.NewPtrAlterPartitionAssignmentsRequest(),
		"AlterClientQuotas": &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id"}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
		}}},
		"the settings of the cluster": &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "log.retention.ms", Value: new("1")}},
		}}},
		"no room for a prefix": &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: strings.Repeat("a", 249)}}},
	} {
		t.Run(want, func(t *testing.T) {
			err := lendCluster(t).asGuest(func(g guest) {
				_, err := clientAt(t, g.brokers).SeedBrokers()[0].Request(g.ctx, request)
				testharness.Must(t, err)
			})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Close returned %v", err)
			}
		})
	}
}

func TestGuestNoticesItsRemoval(t *testing.T) {
	t.Parallel()
	l := lendCluster(t)
	before, err := l.admin.ListTopics(t.Context())
	testharness.Must(t, err)
	err = l.asGuest(func(g guest) {
		admin := kadm.NewClient(clientAt(t, l.brokers))
		topics, err := admin.ListTopics(g.ctx)
		testharness.Must(t, err)
		_, err = admin.DeleteTopics(g.ctx, slices.DeleteFunc(topics.Names(), before.Has)...)
		testharness.Must(t, err)
	})
	if err == nil || !strings.Contains(err.Error(), "another program has deleted") {
		t.Errorf("Close returned %v", err)
	}
}
