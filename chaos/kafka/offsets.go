package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Committed returns the committed offset of each partition of a topic, -1 if there is none. It is the offset of the next
// message that the group would get.
func (b *Broker) Committed(ctx context.Context, group, topic string) (map[int32]int64, error) {
	listed, err := b.admin.ListTopics(ctx, topic)
	if err = errors.Join(err, listed.Error()); err != nil {
		return nil, fmt.Errorf("kafka: partitions of topic %q: %w", topic, err)
	}
	offsets := map[int32]int64{}
	for partition := range listed[topic].Partitions {
		offsets[partition] = -1
	}
	found, err := b.admin.FetchOffsets(ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("kafka: offsets of group %q in %q: %w", group, topic, err)
	}
	for partition, o := range found[topic] {
		if o.Err != nil {
			return nil, fmt.Errorf("kafka: offset of group %q in %s/%d: %w", group, topic, partition, o.Err)
		}
		offsets[partition] = o.At
	}
	return offsets, nil
}

// Commit sets offsets of a group that has no members. A group with members refuses this.
func (b *Broker) Commit(ctx context.Context, group, topic string, offsets map[int32]int64) error {
	var wanted kadm.Offsets
	for partition, offset := range offsets {
		wanted.AddOffset(topic, partition, offset, -1)
	}
	err := whileUnknown(ctx, func() error { return b.admin.CommitAllOffsets(ctx, group, wanted) })
	if errors.Is(err, kerr.UnknownMemberID) {
		return fmt.Errorf("kafka: commit offsets of group %q: the group still has members: %w", group, err)
	}
	if err != nil {
		return fmt.Errorf("kafka: commit offsets of group %q: %w", group, err)
	}
	return nil
}

// A real cluster creates a topic in the background, so a node may not know it for a moment.
const topicSpreadsWithin, askAgainAfter = 10 * time.Second, 100 * time.Millisecond

// whileUnknown repeats a request while a node does not know its topic.
func whileUnknown(ctx context.Context, request func() error) error {
	for until := time.Now().Add(topicSpreadsWithin); ; {
		err := request()
		if !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.UnknownTopicID) || time.Now().After(until) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		case <-time.After(askAgainAfter):
		}
	}
}

// leave removes a member from its group. A member that has left before, maybe with its whole group, is no error.
func leave(ctx context.Context, client *kgo.Client, m member) error {
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group = m.group
	request.MemberID = m.id // up to version 2
	leaving := kmsg.NewLeaveGroupRequestMember()
	leaving.MemberID = m.id
	request.Members = append(request.Members, leaving)
	response, err := request.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err == nil && len(response.Members) > 0 {
		err = kerr.ErrorForCode(response.Members[0].ErrorCode)
	}
	if err != nil && !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("kafka: remove a member from group %q: %w", m.group, err)
	}
	return nil
}
