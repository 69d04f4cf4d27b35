package rabbittest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/rabbit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// broker implements [adapters.Broker] with one queue. The numbers of the kit's messages are their offsets.
type broker struct {
	*settings
	space *rabbit.Space
}

func (s *settings) start(open func() (*rabbit.Space, error), partitions int) (adapters.Broker, error) {
	if partitions > 1 {
		return nil, errors.New("rabbittest: a plan for RabbitMQ has no partitions, because a queue has none")
	}
	space, err := open()
	if err != nil {
		return nil, err
	}
	b := &broker{s, space}
	if err := b.runDeclare(); err != nil {
		return nil, errors.Join(fmt.Errorf("rabbittest: Declare: %w", err), space.Close())
	}
	return b, nil
}

func (b *broker) runDeclare() error {
	if b.declare == nil {
		return nil
	}
	proxy, err := b.space.Connect(rabbit.Options{})
	if err != nil {
		return err
	}
	defer proxy.Close()
	conn, err := amqp.Dial(proxy.URL())
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	return b.declare(ch)
}

// Lease names when the server takes an unacknowledged message back. From RabbitMQ 4.3, a classic queue has no timeout for that.
func (b *broker) Lease(context.Context) string {
	return "the life of the channel, or the consumer_timeout of a queue that has one"
}

func (b *broker) Send(ctx context.Context, out adapters.Outgoing) (int64, error) {
	m := amqp.Publishing{MessageId: out.ID, Body: out.Body, Headers: amqp.Table{}}
	if json.Valid(out.Body) {
		m.ContentType = "application/json"
	}
	for name, value := range out.Headers {
		m.Headers[name] = value
	}
	if b.edit != nil {
		b.edit(&m)
	}
	exchange, key := b.exchange, b.key
	if exchange == "" && key == "" {
		exchange, key = b.space.Route(b.queue, string(out.Key))
	}
	number, err := b.space.Publish(ctx, exchange, key, m)
	if err != nil || number > 1 {
		return number, err
	}
	return number, b.checkRoute(ctx, exchange, key) // only after the first message
}

func (b *broker) checkRoute(ctx context.Context, exchange, key string) error {
	messages, err := b.space.Messages(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(messages, b.isOwn) {
		return fmt.Errorf("rabbittest: the exchange %q does not route the key %q to the queue %q; set both with the option rabbittest.Route",
			exchange, key, b.queue)
	}
	return nil
}

func (b *broker) isOwn(m rabbit.Message) bool { return m.Number > 0 && m.Queue == b.queue }

func (b *broker) Committed(ctx context.Context) ([]adapters.Progress, error) {
	messages, err := b.space.Messages(ctx)
	p := adapters.Progress{Single: map[int64]bool{}, GivenUp: map[int64]int{}}
	for _, m := range messages {
		switch {
		case !b.isOwn(m):
		case m.Settled:
			p.Single[m.Number] = true
		case m.Dropped:
			p.GivenUp[m.Number] = max(1, m.Deliveries)
		}
	}
	return []adapters.Progress{p}, err
}

// Elsewhere includes the retries that have come back to the loop's own queue.
func (b *broker) Elsewhere(ctx context.Context) (found []adapters.Elsewhere, err error) {
	messages, err := b.space.Messages(ctx)
	for _, m := range messages {
		if m.InTransientQueue && b.needsDurableQueue(m, messages) {
			interference.Of(ctx).Ask(note.NotDurable, fmt.Sprintf(queueQuestion, m.Queue))
		}
		hasComeBack := m.Settled && m.Waits
		if !b.isOwn(m) || hasComeBack {
			found = append(found, b.copyOf(m))
		}
	}
	return found, err
}

const queueQuestion = "the queue %q is not durable, so a restart of RabbitMQ loses the messages that wait in it. Declare it as durable"

// needsDurableQueue is true for the loop's own messages, their retries and their dead letters. A reply has another body, and a
// temporary queue beside the loop's own only listens in.
func (b *broker) needsDurableQueue(m rabbit.Message, all []rabbit.Message) bool {
	if m.InTemporaryQueue {
		return b.isOwn(m)
	}
	return slices.ContainsFunc(all, func(own rabbit.Message) bool { return b.isOwn(own) && bytes.Equal(own.Body, m.Body) })
}

// copyOf describes a copy of a message. A copy that the server has dropped counts as one on its way back to the loop, because the
// kit would otherwise take it for a dead letter.
func (b *broker) copyOf(m rabbit.Message) adapters.Elsewhere {
	e := adapters.Elsewhere{Topic: m.Queue, Body: m.Body, Labels: fmt.Append(nil, m.Key, " ", m.Headers), Passed: !m.Waits}
	e.ExpiresAfter = m.ExpiresAfter
	waitsInDelayQueue := m.ComesBack && !m.HasReader
	e.IsRead = m.Queue == b.queue || m.Dropped || waitsInDelayQueue
	if m.HasReader && !e.IsRead {
		e.Reader = "a consumer"
		e.ReadAt = m.ReadAt
	}
	return e
}

func (b *broker) DeliveryLimit(context.Context) int { return b.space.DeliveryLimit() }

// Rewind is not supported, because an acknowledged message is gone.
func (b *broker) Rewind(context.Context, int, int64) error { return errors.ErrUnsupported }

func (b *broker) Close() error { return b.space.Close() }

type client struct {
	*rabbit.Connection
	queue string
	space *rabbit.Space
}

func (b *broker) Connect(_ context.Context, hooks adapters.CommitHooks) (adapters.BrokerProxy, error) {
	commitOf := func(a rabbit.Ack) (commit adapters.Commit, isOwn bool) {
		commit = adapters.Commit{Next: a.Number + 1, Single: true, Detail: a.How}
		return commit, a.Number > 0 && a.Queue == b.queue
	}
	connection, err := b.space.Connect(rabbit.Options{
		OnAck: func(a rabbit.Ack) adapters.CommitAnswer {
			if commit, isOwn := commitOf(a); isOwn {
				return hooks.Before(commit)
			}
			return adapters.PassCommit
		},
		Acked: func(a rabbit.Ack) {
			if commit, isOwn := commitOf(a); isOwn {
				hooks.After(commit)
			}
		},
	})
	return &client{connection, b.queue, b.space}, err
}

func (c *client) Cut(context.Context) { c.Connection.Cut() }

func (c *client) Expire(context.Context) error {
	c.CloseChannels()
	return nil
}

func (c *client) Trouble() string {
	a := c.Activity()
	switch {
	case slices.Contains(a.Read, c.queue):
		return ""
	case len(a.Read) > 0:
		return fmt.Sprintf("it consumes the queue %q, and the messages of this test are for %q; use env.Queue, or the option rabbittest.Queue",
			a.Read[0], c.queue)
	}
	if problem := connectionProblem(a); problem != "" {
		return problem
	}
	return "it consumes no queue; declare env.Queue and consume it"
}

func connectionProblem(a rabbit.Activity) string {
	switch {
	case !a.Dialled:
		return "it has never connected to the server of this test; use env.URL"
	case a.NotAMQP:
		return "it speaks TLS or another protocol than AMQP 0-9-1; dial env.URL without TLS"
	case strings.HasPrefix(a.LastError, "NOT_FOUND"):
		return fmt.Sprintf("the server answered %q; each plan begins without exchanges and queues, so declare them in your code or with the option rabbittest.Declare",
			a.LastError)
	case a.LastError != "":
		return fmt.Sprintf("the server answered %q", a.LastError)
	}
	return ""
}

func (c *client) Received() string {
	if first := c.Activity().First; first > 0 {
		return fmt.Sprintf("message %d", first)
	}
	return ""
}

func (c *client) IsConsuming() bool { return slices.Contains(c.Activity().Reads, c.queue) }

// OnGiveBack makes a nack with requeue end its message, so that it does not come again. tell gets each such message of the loop's queue.
func (c *client) OnGiveBack(tell func(offset int64)) {
	c.EndAtRequeue(func(a rabbit.Ack) {
		if a.Queue == c.queue {
			tell(a.Number)
		}
	})
}

func (c *client) SharesPartition() bool { return !c.space.IsSerial(c.queue) }

func (c *client) Seen() string {
	a := c.Activity()
	return fmt.Sprintf("connections: %d, channels: %d, consumers: %d, unacked: %d", a.Connections, a.Channels, len(a.Reads), a.Unacked)
}
