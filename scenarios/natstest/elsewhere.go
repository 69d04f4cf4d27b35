package natstest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/nats"
)

// Elsewhere implements [adapters.Broker]. A loop may also write a message to its own stream again, to retry it later.
func (b *broker) Elsewhere(ctx context.Context) (all []adapters.Elsewhere, err error) {
	streams, err := b.streams(ctx)
	if err != nil {
		return nil, err
	}
	for _, stream := range streams {
		copies, err := b.copiesIn(ctx, stream)
		if err != nil {
			return nil, fmt.Errorf("natstest: read the stream %s: %w", stream.CachedInfo().Config.Name, err)
		}
		all = append(all, copies...)
	}
	return all, nil
}

func (b *broker) streams(ctx context.Context) (all []jetstream.Stream, err error) {
	names := b.nats.JetStream.StreamNames(ctx)
	for name := range names.Name() {
		stream, failed := b.nats.JetStream.Stream(ctx, name)
		if failed != nil {
			err = fmt.Errorf("natstest: stream %s: %w", name, failed)
		}
		all = append(all, stream)
	}
	return all, cmp.Or(err, names.Err())
}

func (b *broker) copiesIn(ctx context.Context, stream jetstream.Stream) (all []adapters.Elsewhere, err error) {
	consumers := consumersOf(ctx, stream) // first, so that a passed copy has left its successor
	info, err := stream.Info(ctx)
	if err != nil {
		return nil, err
	}
	name, own := info.Config.Name, b.published()
	read := b.nats.Reads(name)
	first := slices.Min(append(slices.Collect(maps.Keys(read)), max(1, info.State.FirstSeq))) // an empty stream has 0 and 0
	for sequence := first; sequence <= info.State.LastSeq; sequence++ {
		if own[sequence] != "" && name == b.stream {
			continue
		}
		e, subject, err := copyAt(ctx, stream, sequence, read[sequence])
		if err == nil && strings.HasPrefix(subject, eventPrefix) {
			err = b.resolveAdvisory(ctx, &e, subject)
		}
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		readers := slices.DeleteFunc(slices.Clone(consumers), func(c *jetstream.ConsumerInfo) bool { return !reads(c, subject) })
		e.Topic, e.Passed = b.shown(name), e.Passed || isDone(readers, sequence)
		e.ExpiresAfter = info.Config.MaxAge
		e.IsRead = name == b.stream && slices.Contains(slices.Collect(maps.Values(own)), subject)
		if !e.IsRead {
			e.Reader = b.shown(nameOf(readers))
		}
		all = append(all, e)
	}
	due, err := b.dueAdvisories(ctx, info, all)
	return append(all, due...), err
}

// copyAt also returns a message that its stream has deleted because a consumer has finished it.
func copyAt(ctx context.Context, stream jetstream.Stream, sequence uint64, read nats.Read) (_ adapters.Elsewhere, subject string, _ error) {
	m, err := stream.GetMsg(ctx, sequence)
	switch {
	case err == nil && cmp.Or(m.Header.Get(nats.OperationHeader), m.Header.Get(nats.MarkerHeader)) != "":
		return adapters.Elsewhere{}, "", jetstream.ErrMsgNotFound
	case err == nil:
		return adapters.Elsewhere{Body: m.Data, Labels: fmt.Append(nil, m.Subject, " ", m.Header), ReadAt: read.At}, m.Subject, nil
	case !errors.Is(err, jetstream.ErrMsgNotFound) || read.At.IsZero() || stream.CachedInfo().Config.Retention == jetstream.LimitsPolicy:
		return adapters.Elsewhere{}, "", err
	}
	labels := fmt.Appendf(nil, "%s %s", read.Subject, read.Headers)
	return adapters.Elsewhere{Body: read.Data, Labels: labels, ReadAt: read.At, Passed: true}, read.Subject, nil
}

// nameOf names consumers by their subjects, because an ephemeral one has a random name.
func nameOf(readers []*jetstream.ConsumerInfo) string {
	var filters []string
	for _, c := range readers {
		filters = append(filters, filtersOf(c)...)
	}
	slices.Sort(filters)
	return strings.Join(slices.Compact(filters), " ")
}

func (b *broker) shown(name string) string { return strings.ReplaceAll(name, b.stream, b.shownStream) }

func consumersOf(ctx context.Context, stream jetstream.Stream) (all []*jetstream.ConsumerInfo) {
	for info := range stream.ListConsumers(ctx).Info() {
		all = append(all, info)
	}
	return all
}

func filtersOf(c *jetstream.ConsumerInfo) []string {
	if len(c.Config.FilterSubjects) > 0 {
		return c.Config.FilterSubjects
	}
	return []string{cmp.Or(c.Config.FilterSubject, ">")}
}

func reads(c *jetstream.ConsumerInfo, subject string) bool {
	return slices.ContainsFunc(filtersOf(c), func(filter string) bool { return server.SubjectsCollide(filter, subject) })
}

func isDone(consumers []*jetstream.ConsumerInfo, sequence uint64) bool {
	for _, c := range consumers {
		if sequence > c.AckFloor.Stream && (sequence > c.Delivered.Stream || c.NumAckPending > 0) {
			return false
		}
	}
	return true
}
