// Package rabbittest tests a team's own RabbitMQ consumer or outbox relay. It runs the code unchanged, in several instances, on a
// real server. scenarios/manual/rabbitmq.md has a whole test.
//
// The loop declares its own exchanges and queues. The server is the one that EFFECTONCE_RABBITMQ_URL names, a private process, or a
// container. Without a server the test fails.
//
// A proxy puts a random prefix before each exchange and queue, which leaves 217 bytes for a queue's name. So your real queues
// are out of reach, and their policies do not apply. A policy that matches all names does apply. The kit overrides that
// policy's dead-letter exchange and alternate exchange, so that no test message reaches your real ones. Each plan deletes what
// it declared. The queue effectonce-ledger lets the next run remove what a killed one left.
//
// A message that the server drops is GIVEN UP, once the queue has been empty for two seconds. From RabbitMQ 4.0, quorum queues
// drop after 20 deliveries by default; declare x-delivery-limit, so that the kit tries it. From 4.3, a reject counts towards
// the limit, and a nack does not.
//
// A delivery that is neither acked nor nacked is STUCK, because RabbitMQ takes it back only after 30 minutes.
package rabbittest

import (
	"context"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/backend/rabbitserver"
	"github.com/effectonce/effectonce/chaos/rabbit"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

var server = rabbitserver.Share()

const existingServer = "dsn"

// Env is what one instance gets from the kit.
type Env struct {
	URL   string // for this instance alone; it holds a password
	Queue string // the name for the queue that the loop declares and consumes

	message func([]byte) scenarios.Message
}

// Message returns the message that the loop has read. body is the body of the delivery, or its MessageId.
func (e Env) Message(body []byte) scenarios.Message { return e.message(body) }

// Apply makes the business effect of a message, outside of any database.
func (e Env) Apply(ctx context.Context, body []byte) error { return e.message(body).Apply(ctx) }

// PutAside says that the loop gives up on a message and has moved it to a dead-letter table. The kit sees a dead-letter queue by itself.
func (e Env) PutAside(body []byte) { e.message(body).PutAside() }

// Option changes how the code is tested.
type Option func(*settings)

type settings struct {
	loop          adapters.Loop
	queue         string
	exchange, key string
	declare       func(*amqp.Channel) error
	edit          func(*amqp.Publishing)
}

// Body gives the messages your own format. The message's id is also the MessageId. If the body does not depend on the id, a header
// must.
func Body(of func(id string) []byte) Option { return func(s *settings) { s.loop.Body = of } }

// Headers gives the messages your own headers.
func Headers(of func(id string) map[string]string) Option {
	return func(s *settings) { s.loop.Headers = of }
}

// Publishing edits each message before the kit publishes it, for example to set its Type. The message's id is in MessageId. Use [Body]
// to change the body, because [Env.Message] has to recognise it.
func Publishing(edit func(*amqp.Publishing)) Option { return func(s *settings) { s.edit = edit } }

// Queue names the queue, for a loop that cannot take env.Queue.
func Queue(name string) Option { return func(s *settings) { s.queue = name } }

// Route says where the kit publishes. Without it, the kit takes the first binding of the queue, or else the default exchange.
func Route(exchange, key string) Option {
	return func(s *settings) { s.exchange, s.key = exchange, key }
}

// Declare creates the exchanges and queues that the code expects to exist. It runs before each plan.
func Declare(declare func(*amqp.Channel) error) Option {
	return func(s *settings) { s.declare = declare }
}

// Loop returns a harness for [scenarios.Test]. run is one instance of the consumer. It runs until its context ends. If it returns
// earlier, it is started again.
func Loop(t testing.TB, run func(ctx context.Context, env Env) error, options ...Option) scenarios.Harness {
	t.Helper()
	l := loopOf(t, options)
	l.Run = func(ctx context.Context, env adapters.LoopEnv) error { return run(ctx, envOf(env)) }
	return scenarios.Harness{Name: t.Name(), Loop: l}
}

// LoopWith is [Loop] with a database, such as pgtest.Database. Each instance has connections of its own, which break with it.
func LoopWith[DB any](t testing.TB, d scenarios.Database[DB], run func(ctx context.Context, env Env, db DB) error, options ...Option) scenarios.Harness {
	t.Helper()
	return d.Loop(t.Name(), loopOf(t, options), envOf, run)
}

func loopOf(t testing.TB, options []Option) *adapters.Loop {
	t.Helper()
	running := server.Need(t)
	secrets.KnowEnvironment(running.Env())
	open := func() (*rabbit.Space, error) {
		if running.Kind == existingServer {
			return rabbit.Borrow(running.DSN(), func(line string) { t.Log(line) })
		}
		return rabbit.Open(running.DSN())
	}
	s := &settings{queue: "orders", loop: adapters.Loop{Acks: true, Declares: true, Faults: faults(), Words: words()}}
	s.loop.Broker = func(ctx context.Context, partitions int) (adapters.Broker, error) {
		interference.Of(ctx).RanOn(running.Version)
		return s.start(open, partitions)
	}
	for _, o := range options {
		o(s)
	}
	return &s.loop
}

func envOf(env adapters.LoopEnv) Env {
	c := env.Client.(*client)
	return Env{URL: c.URL(), Queue: c.queue, message: env.Message}
}
