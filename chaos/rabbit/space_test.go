package rabbit

import (
	"bytes"
	"crypto/rand"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/adapters/backend/rabbitserver"
)

var server = rabbitserver.Share()

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func channelAt(t *testing.T, url string) *amqp.Channel {
	conn, err := amqp.Dial(url)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	ch, err := conn.Channel()
	must(t, err)
	return ch
}

func declare(ch *amqp.Channel, queue string, arguments amqp.Table) error {
	_, err := ch.QueueDeclare(queue, true, false, false, false, arguments)
	return err
}

// inSpace runs a client, and closes its Space.
func inSpace(t *testing.T, client func(*Connection, *amqp.Channel)) *Space {
	s, err := Open(server.Need(t).DSN())
	must(t, err)
	c, err := s.Connect(Options{})
	must(t, err)
	defer func() { must(t, c.Close(), s.Close()) }()
	client(c, channelAt(t, c.URL()))
	return s
}

func next(t *testing.T, ch *amqp.Channel, queue string) amqp.Delivery {
	deliveries, err := ch.Consume(queue, "", false, false, false, false, nil)
	must(t, err)
	select {
	case d := <-deliveries:
		return d
	case <-time.After(replyTimeout):
		t.Fatal("no message in", queue)
		return amqp.Delivery{}
	}
}

func TestOnlyOwnNamesAreTouched(t *testing.T) {
	url, name := server.Need(t).DSN(), "effectonce-"+rand.Text()
	direct := channelAt(t, url)
	must(t, declare(direct, name, nil), direct.QueueBind(name, name, "amq.topic", false, nil), direct.Publish("", name, false, false, amqp.Publishing{}))
	s := inSpace(t, func(_ *Connection, ch *amqp.Channel) {
		must(t, declare(ch, name, nil), declare(ch, "left", nil))
		_, err := ch.QueueDelete(name, false, false, false)
		must(t, err, ch.Publish("", name, false, false, amqp.Publishing{}), ch.Publish("amq.topic", name, false, false, amqp.Publishing{}),
			ch.Publish("", "left", false, false, amqp.Publishing{Headers: amqp.Table{"CC": []any{name}}}),
			ch.ExchangeDeclare("shop", "fanout", true, false, false, false, nil))
	})
	if n, err := direct.QueueDelete(name, false, false, false); n != 1 || err != nil {
		t.Errorf("the queue outside has %d messages, want 1: %v", n, err)
	}
	if _, err := direct.QueueDeclarePassive(s.prefix+"left", false, false, false, false, nil); codeOf(err) != amqp.NotFound {
		t.Errorf("a queue is left: %v", err)
	}
	for _, exchange := range []string{"", "shop", "amq.topic"} {
		if err := channelAt(t, url).ExchangeDeclarePassive(s.prefix+exchange, "direct", false, false, false, false, nil); codeOf(err) != amqp.NotFound {
			t.Errorf("the exchange %q is left: %v", exchange, err)
		}
	}
}

func TestNameWithoutRoomForPrefixIsRefused(t *testing.T) {
	inSpace(t, func(c *Connection, ch *amqp.Channel) {
		must(t, declare(ch, strings.Repeat("q", 217), nil))
		_, err := c.space.Messages(t.Context())
		must(t, err)
		refused := declare(ch, strings.Repeat("q", maxName), nil)
		if _, err := c.space.Messages(t.Context()); refused == nil || err == nil || !strings.Contains(err.Error(), "at most 217 bytes") {
			t.Errorf("the client got %v, the test %v", refused, err)
		}
	})
}

func TestClientSeesItsOwnNames(t *testing.T) {
	inSpace(t, func(_ *Connection, ch *amqp.Channel) {
		dead, err := ch.QueueDeclare("", false, false, true, false, nil)
		headers := amqp.Table{"n": int32(-7), "nested": amqp.Table{"list": []any{true, 1.5, []byte{1}, nil, amqp.Decimal{Value: 1}}}}
		sent := amqp.Publishing{ContentType: "a/b", MessageId: "m", Headers: headers, Body: bytes.Repeat([]byte("long"), 100_000)}
		must(t, err, declare(ch, "orders", amqp.Table{deadLetterExchange: "", "x-dead-letter-routing-key": dead.Name}),
			ch.QueueBind("", "", "amq.headers", true, amqp.Table{"n": int32(-7)}), ch.Publish("amq.headers", "key", false, false, sent))
		d := next(t, ch, "orders")
		if d.Exchange != "amq.headers" || d.ContentType != "a/b" || d.MessageId != "m" || !reflect.DeepEqual(d.Headers, headers) || !bytes.Equal(d.Body, sent.Body) {
			t.Errorf("got %q %q %q %v and %d bytes", d.Exchange, d.ContentType, d.MessageId, d.Headers, len(d.Body))
		}
		must(t, d.Reject(false))
		d = next(t, ch, dead.Name)
		if death := d.Headers["x-death"].([]any)[0].(amqp.Table); d.Exchange != "" || death["queue"] != "orders" || death["exchange"] != "amq.headers" {
			t.Errorf("the dead letter came through %q with %v", d.Exchange, death)
		}
	})
}

func TestOnlyRefusedMessageIsNacked(t *testing.T) {
	inSpace(t, func(c *Connection, ch *amqp.Channel) {
		c.OnPublish(func(content []byte) (bool, func()) { return bytes.Contains(content, []byte("second")), nil })
		confirms := ch.NotifyPublish(make(chan amqp.Confirmation, 3))
		must(t, declare(ch, "orders", nil), ch.Confirm(false))
		for _, body := range []string{"first", "second", "third"} {
			must(t, ch.Publish("", "orders", true, false, amqp.Publishing{Body: []byte(body)}))
		}
		got := []bool{(<-confirms).Ack, (<-confirms).Ack, (<-confirms).Ack}
		all, err := c.space.Messages(t.Context())
		if !slices.Equal(got, []bool{true, false, true}) || len(all) != 2 || string(all[1].Body) != "third" {
			t.Errorf("confirms %v, messages %v, %v", got, all, err)
		}
	})
}

func TestAckCountsAtCommit(t *testing.T) {
	inSpace(t, func(c *Connection, ch *amqp.Channel) {
		must(t, declare(ch, "orders", nil), ch.Tx(), ch.Publish("", "orders", false, false, amqp.Publishing{}), ch.TxCommit())
		d, _, err := ch.Get("orders", false)
		for i, end := range []func() error{ch.TxRollback, ch.TxCommit} {
			must(t, err, d.Ack(false), end())
			if all, err := c.space.Messages(t.Context()); len(all) != 1 || all[0].Settled != (i == 1) {
				t.Errorf("after transaction %d: %+v, %v", i+1, all, err)
			}
		}
	})
}
