package kafkatest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// lent is a cluster that a team uses. It creates no topic by itself.
type lent struct {
	t       *testing.T
	brokers []string
	client  *kgo.Client
	admin   *kadm.Client
}

func clientAt(t *testing.T, brokers []string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(brokers...), kgo.MetadataMinAge(10*time.Millisecond))...)
	testharness.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

// lendCluster starts a cluster in which the group billing has yet to read five payments.
func lendCluster(t *testing.T) *lent {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "payments", "effectonce-results"), kfake.GroupMinSessionTimeout(time.Millisecond))
	testharness.Must(t, err)
	t.Cleanup(cluster.Close)
	l := &lent{t: t, brokers: cluster.ListenAddrs(), client: clientAt(t, cluster.ListenAddrs())}
	l.admin = kadm.NewClient(l.client)
	_, err = l.admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"retention.ms": new("86400000")}, "payments.dlq")
	testharness.Must(t, err)
	for _, topic := range append(slices.Repeat([]string{"payments"}, 5), "payments.dlq") {
		testharness.Must(t, l.client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(`{"id":"real"}`)}).FirstErr())
	}
	var start kadm.Offsets
	start.AddOffset("payments", 0, 0, -1)
	testharness.Must(t, l.admin.CommitAllOffsets(t.Context(), "billing", start))
	return l
}

// state describes all that the cluster holds, a line for each thing. Kafka cannot delete transactional ids, so the kit's are left out.
func (l *lent) state() (lines []string) {
	l.t.Helper()
	ctx := context.WithoutCancel(l.t.Context())
	add := func(err error, values ...string) {
		l.t.Helper()
		testharness.Must(l.t, err)
		lines = append(lines, strings.Join(values, " "))
	}
	settings := func(of kadm.ResourceConfigs, err error) {
		testharness.Must(l.t, err)
		for _, resource := range of {
			for _, c := range resource.Configs {
				add(nil, "setting", resource.Name, c.Key, c.MaybeValue())
			}
		}
	}
	admin := kadm.NewClient(clientAt(l.t, l.brokers)) // without cached metadata
	topics, err := admin.ListTopics(ctx)
	testharness.Must(l.t, err)
	for name, topic := range topics {
		starts, err := admin.ListStartOffsets(ctx, name)
		ends, endsErr := admin.ListEndOffsets(ctx, name)
		add(errors.Join(err, endsErr), "topic", name, fmt.Sprint(topic.ID, topic.Partitions, starts, ends))
		settings(admin.DescribeTopicConfigs(ctx, name))
	}
	settings(admin.DescribeBrokerConfigs(ctx))
	groups, err := admin.DescribeGroups(ctx)
	testharness.Must(l.t, err)
	for name, group := range groups {
		offsets, err := admin.FetchOffsets(ctx, name)
		add(err, "group", name, fmt.Sprint(len(group.Members), offsets))
	}
	transactions, err := admin.DescribeTransactions(ctx)
	testharness.Must(l.t, err)
	for id, state := range transactions {
		if !strings.HasPrefix(id, "effectonce-") {
			add(nil, "transaction", id, state.State, fmt.Sprint(state.ProducerEpoch))
		}
	}
	acls, err := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations())
	for _, found := range acls {
		add(found.Err, "ACLs", fmt.Sprint(found.Described))
	}
	quotas, quotasErr := admin.DescribeClientQuotas(ctx, false, nil)
	add(errors.Join(err, quotasErr), "quotas", fmt.Sprint(quotas))
	slices.Sort(lines)
	return lines
}

// wantState names each line in which the cluster differs from an earlier state.
func (l *lent) wantState(want []string) {
	l.t.Helper()
	got := l.state()
	for _, line := range slices.Concat(want, got) {
		if isOld, isNew := slices.Contains(want, line), slices.Contains(got, line); isOld != isNew {
			l.t.Errorf("before the test: %v, after it: %v: %s", isOld, isNew, line)
		}
	}
}
