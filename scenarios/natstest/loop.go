// Package natstest tests a team's own consumer of NATS JetStream: the loop that reads messages, handles and acknowledges them. It
// runs the loop unchanged, in several instances, on a NATS server in the test's process. scenarios/manual/loop.md shows how.
//
// The loop creates its own durable consumer, with the settings of production. AckWait costs no time, because the kit lets it run
// out at once.
package natstest

import (
	"context"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
)

// Env is what one instance of the consumer gets from the kit.
type Env struct {
	URL      string // the address of the server, for this instance alone
	Stream   string // it exists. If the loop updates it, go test -race may report a data race inside nats-server.
	Subject  string // of all messages in the stream; without the option Stream, it ends with a wildcard
	Consumer string // the durable name for the consumer that the loop creates

	message func([]byte) scenarios.Message
}

// Message returns the message that the loop has read. data is the body of the NATS message, or the subject or header that holds the
// id.
func (e Env) Message(data []byte) scenarios.Message { return e.message(data) }

// Apply makes the business effect of a message, outside of any database.
func (e Env) Apply(ctx context.Context, data []byte) error { return e.message(data).Apply(ctx) }

// PutAside says that the loop gives up on a message and has moved it to a dead-letter table. The kit sees by itself if the loop
// writes the same body to another stream.
func (e Env) PutAside(data []byte) { e.message(data).PutAside() }

// Option changes how the loop is tested.
type Option func(*adapters.Loop)

// Body gives the messages your own format. If the body does not depend on the id, the subject or a header must.
func Body(of func(id string) []byte) Option { return func(l *adapters.Loop) { l.Body = of } }

// Subject gives the messages your own subjects. The stream must take them.
func Subject(of func(id string) string) Option {
	return func(l *adapters.Loop) { l.Key = func(id string) []byte { return []byte(of(id)) } }
}

// Headers gives the messages your own headers.
func Headers(of func(id string) map[string]string) Option {
	return func(l *adapters.Loop) { l.Headers = of }
}

// Stream gives the stream your own name and settings, with one replica. Messages go to its first subject, and are published once
// the loop has created its consumer, so every retention and DeliverPolicy works.
func Stream(config jetstream.StreamConfig) Option {
	return func(l *adapters.Loop) { l.Broker, l.Declares = starter(l, config), true }
}

// Consumer names the durable consumer, for a loop that cannot take env.Consumer.
func Consumer(name string) Option { return func(l *adapters.Loop) { l.Group = name } }

// Loop returns a harness for [scenarios.Test]. run is one instance of the consumer. It runs until its context ends. If it returns
// earlier, it is started again.
func Loop(t testing.TB, run func(ctx context.Context, env Env) error, options ...Option) scenarios.Harness {
	t.Helper()
	l := loopOf(options)
	l.Run = func(ctx context.Context, env adapters.LoopEnv) error { return run(ctx, envOf(env)) }
	return scenarios.Harness{Name: t.Name(), Loop: l}
}

// LoopWith is [Loop] with a database, such as pgtest.Database. Each instance has connections of its own, which break with it.
func LoopWith[DB any](t testing.TB, d scenarios.Database[DB], run func(ctx context.Context, env Env, db DB) error, options ...Option) scenarios.Harness {
	t.Helper()
	return d.Loop(t.Name(), loopOf(options), envOf, run)
}

func loopOf(options []Option) *adapters.Loop {
	l := &adapters.Loop{Acks: true, Faults: faults(), Words: words()}
	l.Broker = starter(l, jetstream.StreamConfig{Subjects: []string{subjects}}) // the default settings, so that a loop may create the stream, too
	for _, o := range options {
		o(l)
	}
	return l
}

func envOf(env adapters.LoopEnv) Env {
	c := env.Client.(*client)
	return Env{URL: c.URL(), Stream: c.broker.stream, Subject: c.broker.subjects, Consumer: c.broker.consumer, message: env.Message}
}
