package natstest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/nats"
)

// JetStream has no dead letters. It publishes an advisory when it gives a message up, and a stream can keep that.

const eventPrefix = "$JS.EVENT."

// resolveAdvisory replaces the content of an advisory by that of the message which it names. It returns [jetstream.ErrMsgNotFound]
// if the event is of another kind, or if the message is gone, as it is from a work queue.
func (b *broker) resolveAdvisory(ctx context.Context, e *adapters.Elsewhere, subject string) error {
	var named struct {
		Stream   string `json:"stream"`
		Sequence uint64 `json:"stream_seq"`
	}
	endsMessage := strings.HasPrefix(subject, server.JSAdvisoryConsumerMaxDeliveryExceedPre) ||
		strings.HasPrefix(subject, server.JSAdvisoryConsumerMsgTerminatedPre)
	if !endsMessage || json.Unmarshal(e.Body, &named) != nil {
		return jetstream.ErrMsgNotFound
	}
	m, err := b.storedMessage(ctx, named.Stream, named.Sequence)
	e.Body, e.Labels = m.Body, m.Labels
	return err
}

func (b *broker) storedMessage(ctx context.Context, name string, sequence uint64) (adapters.Elsewhere, error) {
	stream, err := b.nats.JetStream.Stream(ctx, name)
	if err != nil {
		return adapters.Elsewhere{}, err
	}
	m, _, err := copyAt(ctx, stream, sequence, nats.Read{})
	return m, err
}

// dueAdvisories returns the given-up messages whose advisories a stream has yet to get. The server sends an advisory only when it
// tries the next delivery, and a plan may end before that.
func (b *broker) dueAdvisories(ctx context.Context, info *jetstream.StreamInfo, stored []adapters.Elsewhere) (due []adapters.Elsewhere, err error) {
	subject := fmt.Sprintf("%s.%s.%s", server.JSAdvisoryConsumerMaxDeliveryExceedPre, b.stream, b.consumer)
	matchesAdvisory := func(filter string) bool { return server.SubjectsCollide(filter, subject) }
	if !slices.ContainsFunc(info.Config.Subjects, matchesAdvisory) {
		return nil, nil
	}
	progress, err := b.nats.Progress(ctx, b.stream, b.consumer)
	if err != nil {
		return nil, err
	}
	for sequence := range progress.GivenUp {
		m, err := b.storedMessage(ctx, b.stream, sequence)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		isStored := func(e adapters.Elsewhere) bool { return bytes.Equal(e.Body, m.Body) && bytes.Equal(e.Labels, m.Labels) }
		if !slices.ContainsFunc(stored, isStored) {
			m.Topic = b.shown(info.Config.Name)
			due = append(due, m)
		}
	}
	return due, nil
}

func (b *broker) DeliveryLimit(ctx context.Context) (limit int) {
	streams, err := b.streams(ctx)
	if err != nil {
		return 0 // the next call of Elsewhere reports the error
	}
	for _, stream := range streams {
		for _, c := range consumersOf(ctx, stream) {
			if c.Config.AckPolicy != jetstream.AckNonePolicy {
				limit = max(limit, c.Config.MaxDeliver)
			}
		}
	}
	return limit
}
