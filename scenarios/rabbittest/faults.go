package rabbittest

import (
	"context"
	"sync/atomic"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func faults() []adapters.BrokerFault {
	nackPublish := atNextPublish(true, nil)
	loseConfirm := atNextPublish(false, func() {})
	return []adapters.BrokerFault{
		{Name: adapters.SessionOver, Title: "the server closed the channel"},
		{Name: "consumer-cancelled", Title: "the server cancelled the consumer", Inject: atOnce((*client).CancelConsumers)},
		{Name: "connection-closed", Title: "the server closed the connection", Inject: atOnce((*client).CloseConnections), Redelivers: true},
		{Name: adapters.CommitRefused, Title: "an ack was lost with its connection"},
		{Name: adapters.CommitReplyLost, Title: "the connection broke right after an ack"},
		{Name: adapters.TakenOver, Title: "the channel was closed, and another consumer got the message that the first one still handled"},
		{Name: "publish-nacked", Title: "a failed message was published again, and the server nacked it", Inject: nackPublish, HitsWrites: true},
		{Name: "confirm-lost", Title: "a failed message was published again, and its confirm was lost", Inject: loseConfirm, HitsWrites: true},
	}
}

func words() deliverylog.BrokerWords {
	return deliverylog.BrokerWords{
		Topic:       "queue",
		SessionOver: "the server closes its channel",
		AfterFailure: "Ack ends a message for good, and so do Nack and Reject without requeue, unless a dead-letter exchange routes it to a queue. " +
			"After an error, call Nack with requeue. If you publish a copy, wait for its confirm before the Ack.",
		TooEarly: "Call Ack(false) after the work. With autoAck, a message is gone once the server has sent it. " +
			"With multiple=true, an Ack also ends all earlier deliveries of its channel.",
		GivenUp: "RabbitMQ drops a message at x-delivery-limit or at its TTL unless the queue has a dead-letter exchange, " +
			"and deletes an exclusive or auto-delete queue with its messages. Use a durable queue with x-dead-letter-exchange.",
	}
}

type injection = func(context.Context, adapters.BrokerProxy, int) (hit func() bool, err error)

func atOnce(inject func(*client) bool) injection {
	return func(_ context.Context, instance adapters.BrokerProxy, _ int) (func() bool, error) {
		hit := inject(instance.(*client))
		return func() bool { return hit }, nil
	}
}

func atNextPublish(refuse bool, loseAck func()) injection {
	return func(_ context.Context, instance adapters.BrokerProxy, _ int) (func() bool, error) {
		var hit atomic.Bool
		instance.(*client).OnPublish(func([]byte) (bool, func()) {
			if hit.Swap(true) {
				return false, nil
			}
			return refuse, loseAck
		})
		return hit.Load, nil
	}
}

func (c *client) OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool)) {
	c.Connection.OnRequest(func(name string, hasReply bool) (bool, bool) {
		if name == "ack for "+c.queue {
			return false, false
		}
		return decide(name, hasReply)
	})
}
