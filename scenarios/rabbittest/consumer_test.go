package rabbittest_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

// consumer is a loop on amqp091-go. Its zero value is right, and each field changes one thing.
type consumer struct {
	arguments amqp.Table // of the queue
	more      func(ch *amqp.Channel, queue string) error
	// failed ends a delivery whose handler has failed; nil: it is requeued.
	failed func(context.Context, *amqp.Channel, amqp.Delivery) error
	// ended runs when the deliveries end; nil: the loop returns.
	ended  func(context.Context, *amqp.Connection, *amqp.Channel)
	handle func(context.Context, []byte) error
	// onlyType makes the loop discard each message of another type.
	onlyType string

	autoAck, acksFirst, multiple, concurrent, autoDelete, transient, dropsRedelivered bool
}

func (c consumer) run(ctx context.Context, env rabbittest.Env) error {
	conn, err := amqp.Dial(env.URL)
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	if err := c.declare(ch, env.Queue); err != nil {
		return err
	}
	deliveries, err := ch.Consume(env.Queue, "", c.autoAck, false, false, false, nil)
	if err != nil {
		return err
	}
	if c.handle == nil {
		c.handle = env.Apply
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case d, open := <-deliveries:
			switch {
			case !open && c.ended != nil:
				c.ended(ctx, conn, ch)
				fallthrough
			case !open:
				return errors.New("the deliveries have ended")
			case c.concurrent:
				workers.Go(func() { _ = c.take(ctx, ch, d) })
			default:
				_ = c.take(ctx, ch, d) // if the channel is closed, the deliveries end
			}
		}
	}
}

func (c consumer) declare(ch *amqp.Channel, queue string) error {
	_, err := ch.QueueDeclare(queue, !c.transient, c.autoDelete, false, false, c.arguments)
	err = cmp.Or(err, ch.ExchangeDeclare("shop", "topic", true, false, false, false, nil), ch.QueueBind(queue, "order.*", "shop", false, nil), ch.Qos(10, 0, false), ch.Confirm(false))
	if err != nil || c.more == nil {
		return err
	}
	return c.more(ch, queue)
}

func (c consumer) take(ctx context.Context, ch *amqp.Channel, d amqp.Delivery) error {
	switch {
	case c.onlyType != "" && d.Type != c.onlyType:
		return d.Nack(false, false)
	case c.dropsRedelivered && d.Redelivered:
		return d.Ack(false)
	case c.acksFirst:
		return errors.Join(d.Ack(false), c.handle(ctx, d.Body))
	}
	switch err := c.handle(ctx, d.Body); {
	case c.autoAck:
		return nil
	case err == nil:
		return d.Ack(c.multiple)
	case c.failed == nil || ctx.Err() != nil:
		return d.Nack(false, true)
	}
	return c.failed(ctx, ch, d)
}

func reject(_ context.Context, _ *amqp.Channel, d amqp.Delivery) error { return d.Nack(false, false) }

// deadLetters binds a queue to the exchange dlx.
func deadLetters(key string) func(*amqp.Channel, string) error {
	return func(ch *amqp.Channel, _ string) error {
		_, err := ch.QueueDeclare("dead", true, false, false, false, nil)
		return cmp.Or(err, ch.ExchangeDeclare("dlx", "topic", true, false, false, false, nil), ch.QueueBind("dead", key, "dlx", false, nil))
	}
}

func deadLettersTo(queue string) amqp.Table {
	return amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
}

// retryQueue returns its messages after a moment.
func retryQueue(ch *amqp.Channel, queue string) error {
	arguments := deadLettersTo(queue)
	arguments["x-message-ttl"] = 30
	_, err := ch.QueueDeclare("retry", true, false, false, false, arguments)
	return err
}

func republish(waits bool) func(context.Context, *amqp.Channel, amqp.Delivery) error {
	return func(ctx context.Context, ch *amqp.Channel, d amqp.Delivery) error {
		confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, "", "retry", false, false, amqp.Publishing{Body: d.Body, Headers: d.Headers})
		if err != nil {
			return fmt.Errorf("publish the retry: %w", err)
		}
		if waits && !confirm.Wait() {
			return d.Nack(false, true)
		}
		return d.Ack(false)
	}
}

func untilClosed(ctx context.Context, closed <-chan *amqp.Error) {
	select {
	case <-closed:
	case <-ctx.Done():
	}
}
