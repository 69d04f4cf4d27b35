// Package kafkatest tests a team's own Kafka consumer: the loop that reads messages, handles them and commits offsets. It runs
// the loop unchanged, in several instances, on a broker in the test's process. scenarios/manual/loop.md has a whole test.
//
// # On an existing cluster
//
// If EFFECTONCE_KAFKA_BROKERS names a cluster (host:port,host:port, without TLS), loops and relays run there, without faults of
// nodes.
//
//   - A proxy puts a random prefix effectonce-… before each topic, group and transactional id, so your real ones are safe. Only
//     clients that use env.Brokers pass it.
//   - If your code names a topic that the cluster has, the plan gets an empty copy with the same settings.
//   - Requests that a prefix cannot confine end the test with an error: ACLs, quotas, broker settings, reassignments,
//     elections.
//   - Each plan deletes its topics and groups; transactional ids stay until they expire. The next test removes what a killed
//     run left. For a test on another machine, a run that stands still for 15 s counts as killed.
package kafkatest

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
)

// Env is what one instance of the consumer gets from the kit.
type Env struct {
	Brokers []string // the addresses of the broker, for this instance alone
	Topic   string
	Group   string

	message func([]byte) scenarios.Message
}

// Message returns the message that the loop has read. value is the value of the Kafka message, or the key or header that holds the
// id.
func (e Env) Message(value []byte) scenarios.Message { return e.message(value) }

// Apply makes the business effect of a message, outside of any database.
func (e Env) Apply(ctx context.Context, value []byte) error { return e.message(value).Apply(ctx) }

// PutAside says that the loop gives up on a message and has moved it to a dead-letter table. The kit sees by itself if the
// loop writes the message to another topic, also in an envelope.
func (e Env) PutAside(value []byte) { e.message(value).PutAside() }

// Option changes how the loop is tested.
type Option func(*adapters.Loop)

// Body gives the messages your own format. If the body does not depend on the id, the key or a header must.
func Body(of func(id string) []byte) Option { return func(l *adapters.Loop) { l.Body = of } }

// Key gives the messages your own keys. The kit still chooses the partition.
func Key(of func(id string) []byte) Option { return func(l *adapters.Loop) { l.Key = of } }

// Headers gives the messages your own headers.
func Headers(of func(id string) map[string]string) Option {
	return func(l *adapters.Loop) { l.Headers = of }
}

// Topic names the topic, for a loop that cannot take env.Topic.
func Topic(name string) Option { return func(l *adapters.Loop) { l.Topic = name } }

// Group names the consumer group, for a loop that cannot take env.Group.
func Group(name string) Option { return func(l *adapters.Loop) { l.Group = name } }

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
	brokers := &source{t: t}
	l := &adapters.Loop{Faults: faults(), Words: words()}
	l.Broker = func(ctx context.Context, partitions int) (adapters.Broker, error) {
		return brokers.startBroker(ctx, l, partitions)
	}
	for _, o := range options {
		o(l)
	}
	return l
}

func envOf(env adapters.LoopEnv) Env {
	c := env.Client.(*client)
	return Env{Brokers: c.connection.Brokers(), Topic: c.broker.topic, Group: c.broker.group, message: env.Message}
}
