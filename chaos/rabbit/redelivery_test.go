package rabbit

import (
	"reflect"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestRedeliveryMatchesRealOne(t *testing.T) {
	testlevel.Long(t, "it starts RabbitMQ to compare with it")
	for _, kind := range []string{amqp.QueueTypeClassic, amqp.QueueTypeQuorum} {
		inSpace(t, func(c *Connection, ch *amqp.Channel) {
			for _, queue := range []string{"genuine", "made"} {
				must(t, declare(ch, queue, amqp.Table{amqp.QueueTypeArg: kind}))
				_, err := c.space.Publish(t.Context(), "", queue, amqp.Publishing{Headers: amqp.Table{"own": "kept"}})
				must(t, err)
			}
			dying := channelAt(t, c.URL())
			next(t, dying, "genuine")
			must(t, dying.Close())
			genuine := next(t, ch, "genuine")
			c.Redelivers(true)
			made := next(t, ch, "made")
			if made.Redelivered != genuine.Redelivered || !reflect.DeepEqual(made.Headers, genuine.Headers) {
				t.Errorf("%s: got %v %v, want %v %v", kind, made.Redelivered, made.Headers, genuine.Redelivered, genuine.Headers)
			}
		})
	}
}

func TestCopiesOfRedeliveryAreNew(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	inSpace(t, func(c *Connection, ch *amqp.Channel) {
		c.Redelivers(true)
		must(t, declare(ch, "dead", nil), declare(ch, "retry", nil))
		must(t, declare(ch, "orders", amqp.Table{deadLetterExchange: "", "x-dead-letter-routing-key": "dead"}))
		_, err := c.space.Publish(t.Context(), "", "orders", amqp.Publishing{})
		must(t, err)
		must(t, next(t, ch, "orders").Reject(false))
		must(t, ch.Publish("", "retry", false, false, amqp.Publishing{}))
		for _, queue := range []string{"dead", "retry"} {
			if next(t, ch, queue).Redelivered {
				t.Errorf("the first delivery from %q is marked as redelivered", queue)
			}
		}
	})
}

func TestServerShowsItsDeliveryCounters(t *testing.T) {
	testlevel.Long(t, "it starts RabbitMQ")
	inSpace(t, func(c *Connection, _ *amqp.Channel) {
		headers, err := c.space.headersOfRedelivery()
		if err != nil || headers["x-delivery-count"] != int64(1) {
			t.Errorf("got %v, %v", headers, err)
		}
	})
}
