package natstest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/adapters"
)

// Elsewhere implements [adapters.Broker]. A loop may also write a message to its own stream again, to retry it later.
func (b *broker) Elsewhere(ctx context.Context) (all []adapters.Elsewhere, err error) {
	own, streams := b.published(), b.nats.JetStream.ListStreams(ctx)
	for info := range streams.Info() {
		stream, err := b.nats.JetStream.Stream(ctx, info.Config.Name)
		if err != nil {
			return nil, fmt.Errorf("natstest: stream %s: %w", info.Config.Name, err)
		}
		consumers := consumersOf(ctx, stream)
		for sequence := max(1, info.State.FirstSeq); sequence <= info.State.LastSeq; sequence++ { // an empty stream has 0 and 0
			if own[sequence] != "" && info.Config.Name == b.stream {
				continue
			}
			m, err := stream.GetMsg(ctx, sequence)
			if errors.Is(err, jetstream.ErrMsgNotFound) {
				continue // deleted
			}
			if err != nil {
				return nil, fmt.Errorf("natstest: message %d of the stream %s: %w", sequence, info.Config.Name, err)
			}
			readers := slices.DeleteFunc(slices.Clone(consumers), func(c *jetstream.ConsumerInfo) bool { return !reads(c, m.Subject) })
			all = append(all, adapters.Elsewhere{
				Topic: strings.Replace(info.Config.Name, b.stream, b.shownStream, 1), Body: m.Data, Labels: fmt.Append(nil, m.Subject, " ", m.Header),
				IsRead: len(readers) > 0, Passed: isDone(readers, sequence),
			})
		}
	}
	return all, streams.Err()
}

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

// isDone reports whether no consumer will get the message any more.
func isDone(consumers []*jetstream.ConsumerInfo, sequence uint64) bool {
	for _, c := range consumers {
		if sequence > c.AckFloor.Stream && (sequence > c.Delivered.Stream || c.NumAckPending > 0) {
			return false
		}
	}
	return true
}

// troubleTimeout is short, because the server is in this process.
const troubleTimeout = 5 * time.Second

// Trouble implements [adapters.BrokerProxy].
func (c *client) Trouble() string {
	times, isNATS := c.Used()
	switch {
	case times == 0:
		return "it has never connected to the server of this test; use env.URL"
	case !isNATS:
		return "it has connected to the server of this test, but not spoken NATS; the server has neither TLS nor a login"
	}
	ctx, cancel := context.WithTimeout(context.Background(), troubleTimeout)
	defer cancel()
	stream, err := c.broker.nats.JetStream.Stream(ctx, c.broker.stream)
	if err != nil {
		return fmt.Sprintf("the stream of this test is gone: %v", err)
	}
	consumers := consumersOf(ctx, stream)
	if len(consumers) == 0 {
		return fmt.Sprintf("it has made no JetStream consumer for the stream %q, in which the messages of this test are; use env.Stream and env.Consumer", c.broker.stream)
	}
	for _, found := range consumers {
		if found.Name == c.broker.consumer {
			return c.broker.troubleOf(found, stream.CachedInfo())
		}
	}
	return fmt.Sprintf("it has made the consumer %q, and the kit follows the one with the durable name %q; use env.Consumer, or the option natstest.Consumer", consumers[0].Name, c.broker.consumer)
}

// Received implements [adapters.BrokerProxy].
func (c *client) Received() string {
	if first := c.Connection.Received(); first > 0 {
		return fmt.Sprintf("message %d", first)
	}
	return ""
}

// troubleOf says why a consumer does not get the messages of the stream; empty: it gets them, or there are none yet.
func (b *broker) troubleOf(c *jetstream.ConsumerInfo, stream *jetstream.StreamInfo) string {
	if p := c.Config.DeliverPolicy; p != jetstream.DeliverAllPolicy && stream.State.Msgs > 0 && stream.State.FirstTime.Before(c.Created) {
		return fmt.Sprintf("its consumer has the DeliverPolicy %q, and the messages of this test are published before it exists; use DeliverAllPolicy in the test, or the option natstest.Stream", p)
	}
	for _, subject := range b.published() {
		if !reads(c, subject) {
			return fmt.Sprintf("its consumer filters by the subject %q, and a message of this test has %q; use env.Subject, or the option natstest.Subject", strings.Join(filtersOf(c), ", "), subject)
		}
	}
	return ""
}
