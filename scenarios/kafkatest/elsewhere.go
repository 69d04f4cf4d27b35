package kafkatest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/adapters"
)

type position struct {
	partition int32
	offset    int64
}

func isInternal(topic string) bool { return strings.HasPrefix(topic, "__") }

// Elsewhere implements [adapters.Broker]. A consumer may write a copy on to another topic, and then commit it. Elsewhere reads
// all commits before any record, so that it also sees the next copy of each committed one.
func (b *broker) Elsewhere(ctx context.Context) (copies []adapters.Elsewhere, err error) {
	topics, err := b.topicsWithCopies(ctx)
	if err != nil {
		return nil, err
	}
	commits := map[string][][]int64{}
	for _, topic := range topics {
		if commits[topic], err = b.commitsOfReaders(ctx, topic); err != nil {
			return nil, err
		}
	}
	for _, topic := range topics {
		records, err := b.kafka.Records(ctx, topic)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			if topic != b.topic || !b.isOwn(r) {
				copies = append(copies, b.copyOf(r, topic, commits[topic]))
			}
		}
	}
	return copies, nil
}

func (b *broker) topicsWithCopies(ctx context.Context) ([]string, error) {
	topics, err := b.topics(ctx)
	_, requeues := b.kafka.Traffic(b.topic)
	return slices.DeleteFunc(topics, func(topic string) bool {
		return isInternal(topic) || (topic == b.topic && !requeues)
	}), err
}

func (b *broker) commitsOfReaders(ctx context.Context, topic string) (commits [][]int64, err error) {
	groups, _ := b.kafka.Traffic(topic)
	if topic == b.topic {
		groups = []string{b.group}
	} else if len(groups) > 0 {
		b.readTopics.Store(b.shown(topic), true)
	}
	for _, group := range groups {
		offsets, err := b.committed(ctx, group, topic)
		if err != nil {
			return nil, err
		}
		commits = append(commits, offsets)
	}
	return commits, nil
}

// isOwn reports whether the kit has published a record of the loop's topic.
func (b *broker) isOwn(r *kgo.Record) bool {
	b.publishing.Lock()
	defer b.publishing.Unlock()
	return b.own[position{r.Partition, r.Offset}]
}

func (b *broker) copyOf(r *kgo.Record, topic string, commits [][]int64) adapters.Elsewhere {
	e := adapters.Elsewhere{Topic: b.shown(topic), Body: r.Value, Labels: slices.Clone(r.Key), IsRead: topic == b.topic}
	for _, h := range r.Headers {
		e.Labels = fmt.Appendf(e.Labels, "\n%s", h.Value)
	}
	// A group that has read the topic in any plan counts, because in this plan it may still be starting.
	if _, isRead := b.readTopics.Load(e.Topic); isRead {
		e.Reader = "a group"
		e.ReadAt = b.kafka.ReadAt(topic, r)
	}
	isPending := func(next []int64) bool { return int(r.Partition) >= len(next) || next[r.Partition] <= r.Offset }
	e.Passed = len(commits) > 0 && !slices.ContainsFunc(commits, isPending)
	return e
}

func (b *broker) shown(name string) string { return strings.Replace(name, b.topic, b.shownTopic, 1) }
