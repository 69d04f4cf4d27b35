package natstest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/nats"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

const (
	streamName   = "ORDERS"
	subjects     = "orders.>" // the last word is the key of the message
	consumerName = "orders-consumer"
)

type broker struct {
	nats             *nats.Server
	stream, consumer string
	shownStream      string // the same in each plan
	subjects         string // of the stream; the key of a message fills its wildcards
	keyIsSubject     bool   // see [Subject]

	mu  sync.Mutex
	own map[uint64]string // the subjects of the kit's messages; a loop may write to the stream, too
}

// starter returns the function that starts the broker of a plan. Unless the team names its stream, each plan has another name,
// because a loop may keep sequence numbers in a database that all plans share.
func starter(l *adapters.Loop, settings jetstream.StreamConfig) func(context.Context, int) (adapters.Broker, error) {
	return func(ctx context.Context, partitions int) (adapters.Broker, error) {
		if partitions > 1 {
			return nil, errors.New("natstest: a plan for NATS JetStream has no partitions, because a stream has none")
		}
		server, err := nats.Start()
		if err != nil {
			return nil, err
		}
		interference.Of(ctx).RanOn("nats " + server.JetStream.Conn().ConnectedServerVersion())
		config := settings
		name, _ := solo.Name(ctx)
		config.Name, config.Replicas = cmp.Or(config.Name, streamName+"_"+name), min(config.Replicas, 1)
		stream, err := server.JetStream.CreateStream(ctx, config)
		if err == nil && len(stream.CachedInfo().Config.Subjects) == 0 {
			err = errors.New("it has no subject to which the kit could publish")
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("natstest: create the stream %s: %w", config.Name, err), server.Close())
		}
		return &broker{
			nats: server, stream: config.Name, shownStream: cmp.Or(settings.Name, streamName), consumer: cmp.Or(l.Group, consumerName),
			subjects: stream.CachedInfo().Config.Subjects[0], keyIsSubject: l.Key != nil, own: map[uint64]string{},
		}, nil
	}
}

func (b *broker) SkipTo(ctx context.Context, offset int64) error {
	stream, err := b.nats.JetStream.Stream(ctx, b.stream)
	if err == nil && stream.CachedInfo().Config.DenyPurge {
		return errors.New("natstest: the kit purges the new stream, so that each plan has other sequence numbers; leave DenyPurge out in the test")
	}
	if err == nil {
		err = stream.Purge(ctx, jetstream.WithPurgeSequence(uint64(offset)))
	}
	if err != nil {
		return fmt.Errorf("natstest: let the stream begin at message %d: %w", offset, err)
	}
	return nil
}

func (b *broker) Send(ctx context.Context, out adapters.Outgoing) (int64, error) {
	m := natsgo.NewMsg(string(out.Key))
	if !b.keyIsSubject {
		m.Subject = strings.NewReplacer("*", m.Subject, ">", m.Subject).Replace(b.subjects)
	}
	m.Data = out.Body
	for name, value := range out.Headers {
		m.Header.Set(name, value)
	}
	ack, err := b.nats.JetStream.PublishMsg(ctx, m)
	if err != nil {
		return 0, fmt.Errorf("natstest: the subject is %q, and the stream takes %q: %w", m.Subject, b.subjects, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.own[ack.Sequence] = m.Subject
	return int64(ack.Sequence), nil
}

func (b *broker) published() map[uint64]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.own)
}

func (b *broker) Committed(ctx context.Context) ([]adapters.Progress, error) {
	found, err := b.nats.Progress(ctx, b.stream, b.consumer)
	if err != nil {
		return nil, err
	}
	p := adapters.Progress{Next: int64(found.Next), Single: map[int64]bool{}, GivenUp: map[int64]int{}}
	for sequence := range found.Acked {
		p.Single[int64(sequence)] = true
	}
	for sequence, deliveries := range found.GivenUp {
		p.GivenUp[int64(sequence)] = deliveries
	}
	return []adapters.Progress{p}, nil
}

func (b *broker) Rewind(ctx context.Context, _ int, offset int64) error {
	stream, err := b.nats.JetStream.Stream(ctx, b.stream)
	if err != nil {
		return err
	}
	for _, c := range consumersOf(ctx, stream) {
		if c.Name == b.consumer && c.Config.DeliverPolicy != jetstream.DeliverAllPolicy {
			return errors.ErrUnsupported
		}
	}
	if stream.CachedInfo().Config.Retention != jetstream.LimitsPolicy {
		return errors.ErrUnsupported // an acknowledged message is gone
	}
	return b.nats.Reset(ctx, b.stream, b.consumer, uint64(offset))
}

// Lease names the deadline of a message's first delivery. BackOff overrides AckWait.
func (b *broker) Lease(ctx context.Context) string {
	stream, err := b.nats.JetStream.Stream(ctx, b.stream)
	if err != nil {
		return "AckWait" // the next call of Committed reports the error
	}
	for _, c := range consumersOf(ctx, stream) {
		switch {
		case c.Name != b.consumer:
		case len(c.Config.BackOff) > 0:
			return fmt.Sprintf("%v, the first step of BackOff", c.Config.BackOff[0])
		default:
			return fmt.Sprintf("%v, the AckWait", c.Config.AckWait)
		}
	}
	return "AckWait"
}

func (b *broker) Close() error { return b.nats.Close() }

type client struct {
	*nats.Connection
	broker *broker
}

func (b *broker) Connect(_ context.Context, hooks adapters.CommitHooks) (adapters.BrokerProxy, error) {
	ofPlan := func(a nats.Ack) bool { return a.Stream == b.stream && a.Consumer == b.consumer }
	commitOf := func(a nats.Ack) adapters.Commit {
		c := adapters.Commit{Next: int64(a.Sequence) + 1, Single: !a.All}
		if a.Term {
			c.Detail = "a term"
		}
		return c
	}
	connection, err := b.nats.Connect(nats.Options{
		OnAck: func(a nats.Ack) adapters.CommitAnswer {
			if !ofPlan(a) {
				return adapters.PassCommit
			}
			return hooks.Before(commitOf(a))
		},
		Acked: func(a nats.Ack) {
			if ofPlan(a) {
				hooks.After(commitOf(a))
			}
		},
	})
	return &client{connection, b}, err
}

func (c *client) Cut(context.Context) {
	c.Connection.Cut()
	_ = c.Connection.Expire() // otherwise its messages would wait for AckWait
}

func (c *client) Expire(context.Context) error { return c.Connection.Expire() }

func (c *client) Redeliver(context.Context) (bool, error) {
	return c.Activity().Unacked > 0, c.Connection.Expire()
}

func (c *client) IsConsuming() bool { return c.Activity().IsConnected }

func (c *client) OnGiveBack(tell func(offset int64)) {
	c.EndAtNak(c.broker.stream, c.broker.consumer, func(sequence uint64) { tell(int64(sequence)) })
}

// SharesPartition implements [solo.Sharer]. A push consumer without a group has one subscriber, and so has a pinned one.
func (c *client) SharesPartition() bool {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	stream, err := c.broker.nats.JetStream.Stream(ctx, c.broker.stream)
	return err == nil && slices.ContainsFunc(consumersOf(ctx, stream), func(found *jetstream.ConsumerInfo) bool {
		settings := found.Config
		hasOneReader := settings.DeliverSubject != "" && settings.DeliverGroup == "" || settings.PriorityPolicy == jetstream.PriorityPolicyPinned
		return found.Name == c.broker.consumer && settings.MaxAckPending != 1 && !hasOneReader
	})
}

func (c *client) Seen() string {
	a := c.Activity()
	text := "not connected"
	if a.IsConnected {
		text = "connected"
	}
	if !a.Pull.IsZero() {
		text += fmt.Sprintf("; last pull request %.1fs ago", time.Since(a.Pull).Seconds())
	}
	return fmt.Sprintf("%s; unacknowledged messages: %d", text, a.Unacked)
}
