package nats

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/chaos"
)

const (
	stream = "ORDERS"
	name   = "shipping"
	limit  = time.Minute // ends a test that hangs
)

// withMessages starts a server with one stream.
func withMessages(t *testing.T, bodies ...string) *Server {
	t.Helper()
	s, err := Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	if _, err := s.JetStream.CreateStream(t.Context(), jetstream.StreamConfig{Name: stream, Subjects: []string{"orders"}}); err != nil {
		t.Fatal(err)
	}
	for _, body := range bodies {
		if _, err := s.JetStream.Publish(t.Context(), "orders", []byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// reader is a client behind a connection of its own.
type reader struct {
	*testing.T
	*Connection
	consumer jetstream.Consumer
}

// read connects a reader whose AckWait is too long for any test.
func read(t *testing.T, s *Server, o Options, settings ...func(*jetstream.ConsumerConfig)) reader {
	t.Helper()
	c, err := s.Connect(o)
	if err != nil {
		t.Fatal(err)
	}
	nc, err := natsgo.Connect(c.URL(), natsgo.ReconnectWait(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	config := jetstream.ConsumerConfig{Durable: name, AckWait: time.Hour}
	for _, set := range settings {
		set(&config)
	}
	consumer, err := js.CreateOrUpdateConsumer(t.Context(), stream, config)
	if err != nil {
		t.Fatal(err)
	}
	return reader{t, c, consumer}
}

// next returns the next message, which must have this body.
func (r reader) next(body string) jetstream.Msg {
	r.Helper()
	m, err := r.consumer.Next(jetstream.FetchMaxWait(limit))
	if err != nil {
		r.Fatal(err)
	}
	if string(m.Data()) != body {
		r.Fatalf("message %q, want %q", m.Data(), body)
	}
	return m
}

func (r reader) ack(m jetstream.Msg) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	if err := m.DoubleAck(ctx); err != nil {
		r.Fatal(err)
	}
}

func progress(t *testing.T, s *Server) Progress {
	t.Helper()
	p, err := s.Progress(t.Context(), stream, name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestMessagesOfDeadConsumerComeAgainAtOnce(t *testing.T) {
	s := withMessages(t, "a", "b")
	dead := read(t, s, Options{})
	dead.ack(dead.next("a"))
	dead.next("b")
	dead.Cut()
	if err := dead.Expire(); err != nil {
		t.Fatal(err)
	}
	if p := progress(t, s); p.Next != 2 || len(p.Acked)+len(p.GivenUp) > 0 {
		t.Errorf("%+v, want the next message to be 2", p)
	}
	alive := read(t, s, Options{})
	alive.ack(alive.next("b"))
	if p := progress(t, s); p.Next != 3 {
		t.Errorf("%+v, want the next message to be 3", p)
	}
}

func TestAckWaitRunsOutForLivingConsumer(t *testing.T) {
	s := withMessages(t, "a")
	r := read(t, s, Options{})
	first := r.next("a")
	if err := r.Expire(); err != nil {
		t.Fatal(err)
	}
	r.next("a")
	r.ack(first)
	if p := progress(t, s); p.Next != 2 {
		t.Errorf("%+v, want the first delivery's ack to count", p)
	}
}

func TestLostAckBringsMessageAgain(t *testing.T) {
	s := withMessages(t, "a")
	var sent, accepted atomic.Int64 // the race detector sees no order in the server's reply
	r := read(t, s, Options{
		OnAck: func(a Ack) chaos.Answer {
			if a != (Ack{Stream: stream, Consumer: name, Sequence: 1}) {
				t.Errorf("ack %+v", a)
			}
			if sent.Add(1) == 1 {
				return chaos.Refuse
			}
			return chaos.Pass
		},
		Acked: func(Ack) { accepted.Add(1) },
	})
	if err := r.next("a").Ack(); err != nil {
		t.Fatal(err)
	}
	r.ack(r.next("a"))
	if accepted.Load() != 1 || sent.Load() != 2 {
		t.Errorf("%d of %d acks were accepted, want 1 of 2", accepted.Load(), sent.Load())
	}
}

func TestAckCountsAlthoughConnectionBreaks(t *testing.T) {
	s := withMessages(t, "a", "b")
	acked := make(chan Ack, 10)
	r := read(t, s, Options{
		OnAck: func(a Ack) chaos.Answer {
			if a.Sequence == 2 {
				return chaos.LoseReply
			}
			return chaos.Pass
		},
		Acked: func(a Ack) { acked <- a },
	})
	r.next("a")
	if err := r.next("b").Ack(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-acked:
	case <-time.After(limit):
		t.Fatal("the server has not accepted the ack")
	}
	if p := progress(t, s); p.Next != 0 || !p.Acked[2] || p.Acked[1] {
		t.Errorf("%+v, want only message 2 to be acknowledged", p)
	}
	for deadline := time.Now().Add(limit); ; time.Sleep(time.Millisecond) { // until the client has connected again
		if times, isNATS := r.Used(); times == 2 && isNATS {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("connected %d times", times)
		}
	}
}

func TestMaxDeliverGivesMessageUp(t *testing.T) {
	s := withMessages(t, "a", "b")
	r := read(t, s, Options{}, func(c *jetstream.ConsumerConfig) { c.MaxDeliver = 2 })
	for range 2 {
		r.next("a")
		if err := r.Expire(); err != nil {
			t.Fatal(err)
		}
	}
	r.ack(r.next("b"))
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if p := progress(t, s); p.GivenUp[1] != 2 || len(p.GivenUp) != 1 {
		t.Errorf("%+v, want message 1 to be given up after 2 deliveries", p)
	}
}

func TestOtherAckPolicies(t *testing.T) {
	for policy, want := range map[jetstream.AckPolicy][]Ack{
		jetstream.AckAllPolicy:  {{Stream: stream, Consumer: name, Sequence: 2, All: true}},
		jetstream.AckNonePolicy: {{Stream: stream, Consumer: name, Sequence: 1}, {Stream: stream, Consumer: name, Sequence: 2}},
	} {
		t.Run(policy.String(), func(t *testing.T) {
			s := withMessages(t, "a", "b")
			var got []Ack
			r := read(t, s, Options{Acked: func(a Ack) { got = append(got, a) }}, func(c *jetstream.ConsumerConfig) { c.AckPolicy = policy })
			r.next("a")
			if m := r.next("b"); policy == jetstream.AckAllPolicy {
				r.ack(m)
			}
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
			if p := progress(t, s); !slices.Equal(got, want) || p.Next != 3 {
				t.Errorf("acks %+v and %+v, want %+v and the next message to be 3", got, p, want)
			}
		})
	}
}

func TestResetConsumerBeginsAgain(t *testing.T) {
	s := withMessages(t, "a", "b")
	r := read(t, s, Options{})
	r.ack(r.next("a"))
	r.ack(r.next("b"))
	if err := errors.Join(r.Close(), s.Reset(t.Context(), stream, name, 2)); err != nil {
		t.Fatal(err)
	}
	if p := progress(t, s); p.Next != 2 || len(p.Acked) > 0 {
		t.Errorf("%+v, want the next message to be 2", p)
	}
	read(t, s, Options{}).next("b")
}

func TestClientWithTLSSpeaksNoNATS(t *testing.T) {
	s := withMessages(t)
	c, err := s.Connect(Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := natsgo.Connect(c.URL(), natsgo.Secure(), natsgo.TLSHandshakeFirst()); err == nil {
		t.Error("a client with TLS has connected")
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if times, isNATS := c.Used(); times != 1 || isNATS {
		t.Errorf("connected %d times, and spoke NATS: %v", times, isNATS)
	}
}

func TestDeliveryOf(t *testing.T) {
	for subject, want := range map[string]string{
		"$JS.ACK.ORDERS.shipping.3.7.9.1700000000000000000.0":          "ORDERS shipping 7",
		"$JS.ACK._.hash.ORDERS.shipping.3.7.9.1700000000000000000.0":   "ORDERS shipping 7",
		"$JS.ACK._.hash.ORDERS.shipping.3.7.9.1700000000000000000.0.x": "ORDERS shipping 7",
		"$JS.ACK.ORDERS.shipping":                                      "",
		"$JS.ACK.ORDERS.shipping.x.y.9.1700000000000000000.0":          "",
		"orders.a.b.c.d.e.f.g.h":                                       "",
	} {
		m, number, ok := deliveryOf(subject)
		if is := strings.Fields(want); ok != (want != "") || ok && (m != message{consumer{is[0], is[1]}, 7} || number != 3) {
			t.Errorf("%s: %+v, delivery %d, %v", subject, m, number, ok)
		}
	}
}
