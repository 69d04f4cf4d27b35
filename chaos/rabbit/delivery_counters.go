package rabbit

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A quorum queue counts the earlier deliveries of a message in headers, and newer servers have more such headers. The
// Space causes one real redelivery to learn their names.

// countersByServer has the names of those headers by host:port.
var countersByServer sync.Map

func (s *Space) server() string { return net.JoinHostPort(s.uri.Host, strconv.Itoa(s.uri.Port)) }

// deliveryCounters returns the names of the headers. A policy of the server may forbid the probe's queue, so the default
// is the header that each version has.
func (s *Space) deliveryCounters() []string {
	if names, isKnown := countersByServer.Load(s.server()); isKnown {
		return names.([]string)
	}
	return []string{"x-delivery-count"}
}

func (s *Space) learnCounters() {
	if _, isKnown := countersByServer.Load(s.server()); isKnown {
		return
	}
	names := s.deliveryCounters()
	if headers, err := s.headersOfRedelivery(); err == nil {
		names = nil
		for name, value := range headers {
			if value == int64(1) {
				names = append(names, name)
			}
		}
	}
	countersByServer.Store(s.server(), names)
}

// headersOfRedelivery lets a consumer die with a message, and reads that again. The queue expires if the process is killed.
func (s *Space) headersOfRedelivery() (_ amqp.Table, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	name := s.prefix + "effectonce-redelivery"
	arguments := amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, amqp.QueueTTLArg: 2 * replyTimeout.Milliseconds()}
	defer func() {
		deleteErr := s.call(func(ch *amqp.Channel) error { return deleteQueue(ch, name) })
		err = errors.Join(err, deleteErr)
	}()
	err = s.call(func(ch *amqp.Channel) error {
		if _, err := ch.QueueDeclare(name, true /* durable */, false, false, false, arguments); err != nil {
			return err
		}
		if err := ch.QueueBind(name, name, s.prefix, false, nil); err != nil {
			return err
		}
		return ch.PublishWithContext(ctx, s.prefix, name, false, false, amqp.Publishing{})
	})
	if err != nil {
		return nil, err
	}
	if _, err := s.getWithoutAck(ctx, name); err != nil {
		return nil, err
	}
	return s.getWithoutAck(ctx, name)
}

func deleteQueue(ch *amqp.Channel, name string) error {
	_, err := ch.QueueDelete(name, false, false, false)
	return err
}

// getWithoutAck returns the headers of the next message, and closes its channel without an ack.
func (s *Space) getWithoutAck(ctx context.Context, queue string) (amqp.Table, error) {
	ch, err := s.client.Channel()
	if err != nil {
		return nil, err
	}
	defer ch.Close()
	const pollInterval = 10 * time.Millisecond // basic.get does not wait for a message
	for ctx.Err() == nil {
		delivery, found, err := ch.Get(queue, false /* autoAck */)
		if found || err != nil {
			return delivery.Headers, err
		}
		time.Sleep(pollInterval)
	}
	return nil, ctx.Err()
}
