package natstest

import (
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func faults() []adapters.BrokerFault {
	return []adapters.BrokerFault{
		{Name: adapters.CommitRefused, Title: "an ack was lost"},
		{Name: adapters.CommitReplyLost, Title: "the connection broke right after an ack"},
		{Name: adapters.SessionOver, Title: "the handler was slower than AckWait"},
		{Name: adapters.TakenOver, Title: "the handler was slower than AckWait, and another consumer got the message meanwhile"},
		{Name: adapters.OffsetsReset, Title: "the consumer was reset to the start of the stream"},
	}
}

func words() deliverylog.BrokerWords {
	return deliverylog.BrokerWords{
		Topic:       "stream",
		SessionOver: "AckWait runs out",
		AfterFailure: "Ack and Term both end a message for good. After an error, call Nak, and the message comes again. " +
			"A callback of Subscribe or QueueSubscribe acknowledges when it returns, unless it has the option ManualAck.",
		TooEarly:  "Acknowledge after the work. With AckNone, the server takes a message for done when it sends it: use AckExplicit.",
		WithLater: "With AckAll, an ack also ends all earlier messages. Use AckExplicit.",
		GivenUp: "After MaxDeliver deliveries a message never comes again. " +
			"Keep the advisories $JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.> in a stream, " +
			"and the message in its own until a copy is stored. " +
			"Or leave MaxDeliver out and end a message only once its dead letter is stored.",
	}
}

func (c *client) OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool)) {
	b := c.broker
	c.Connection.OnRequest(func(name string, hasReply bool) (bool, bool) {
		if name == "ack for "+b.stream+"/"+b.consumer {
			return false, false
		}
		name, _, _ = strings.Cut(name, "/") // the name of a consumer may be random
		return decide(b.shown(name), hasReply)
	})
}
