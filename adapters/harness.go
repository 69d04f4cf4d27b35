package adapters

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Harness tells the kit how to open the code under test, how to reach its server, and how to break it. Pass it to
// scenarios.Test. The methods of scenarios.Database usually fill it in.
//
// A store that lives in the test's process needs two fields:
//
//	scenarios.Harness{
//		Name: "dedup",
//		Open: scenarios.Shared(func() model.Store { return dedup.New() }),
//	}
//
// For a store on a server, also set Upstream, Control, Settled and Server: with each of them the kit finds more bugs.
// postgres.Harness and redis.Harness, below this package, set them.
//
// The kit tests several namespaces at the same time, so every function here must be safe for concurrent use.
type Harness struct {
	// Name is the name in reports. If empty, it is the test's name.
	Name string
	// Contract states facts about the store, such as its clock and its precision.
	Contract model.Contract

	// Set exactly one of Open (a store), OpenInbox (an inbox), OpenConsumer (a whole consumer), OpenHandler (a message handler) and
	// Loop (a consume loop or a relay).
	//
	// The kit calls it once for each worker in a namespace, and again after that worker crashed. Give every handle its
	// own connections to env.Addr: a store that sends nothing there is refused. If the handle has a Close method, the kit
	// calls it at the end. After a simulated crash it calls Close only after Drop, because a crashed worker closes
	// nothing.
	Open         func(ctx context.Context, env Env) (model.Store, error)
	OpenInbox    func(ctx context.Context, env Env) (model.Inbox, error)
	OpenConsumer func(ctx context.Context, env Env) (Consumer, error)
	OpenHandler  func(ctx context.Context, env Env) (Handler, error)
	Loop         *Loop

	// Prepare creates a namespace, for example its schema and tables. It runs once, before the first Open. Drop deletes the
	// namespace. It runs once, after the handles were closed. Only handles of crashed workers may still be open then.
	Prepare, Drop func(ctx context.Context, namespace string) error

	// Upstream is the host:port of the store's server. The kit puts a proxy in front of it for each worker, which can
	// lose requests and replies. If empty, the store lives in the test's process, and the kit tests no network or
	// server faults. Server, Control and Settled need it.
	Upstream string
	// MoreUpstreams are further servers of a handler, such as a Redis beside its Postgres. The proxy of each worker stands in
	// front of them, too. scenarios.Both fills them in.
	MoreUpstreams []string
	// Data has one entry for Upstream and one for each of MoreUpstreams. It is optional.
	Data []Data
	// Hooks watch and seed the data of a handler or a loop. scenarios.Database.Watch and its neighbours fill them in.
	Hooks []Hook
	// Server can kill, pause and restart the server. Without it the kit tests no server crashes.
	Server Server
	// ServerVersion is the server's product and version, for the report. It is optional.
	ServerVersion string

	// Control sends one small request to the server at addr, such as a ping. The kit uses it to tell a call that hangs
	// from a server that is slow. If nil, the kit cannot check that every call returns.
	Control func(ctx context.Context, addr string) error

	// Effects returns all business effects in a namespace, read over a connection of its own. Required for an inbox,
	// for a consumer, and for a store that implements [model.EffectCommitter].
	Effects func(ctx context.Context, namespace string) ([]model.Applied, error)
	// EffectStatement is only for a handler: it returns the statement with which [Message.ApplyTx] writes an effect in the
	// handler's own transaction. The statement has no arguments. Effects must return what it has written.
	EffectStatement func(namespace, messageID, effectID string) string
	// ExternalSystem opens the system that receives external effects: effects that the store does not commit together with
	// DONE. Use connections of its own. Effects must return these effects too. The kit opens it once for each
	// namespace, and calls its Close method, if it has one, at the end. If nil, the kit keeps these effects in memory.
	ExternalSystem func(ctx context.Context, namespace string) (model.ExternalSystem, error)
	// Settled waits until the server has finished every request that the workers of the namespace have sent. The kit
	// calls it when a call got no reply. If nil, the kit must assume that such a request can still take effect later,
	// so it finds fewer bugs.
	Settled func(ctx context.Context, namespace string) error
	// Blocked is like [Data].Blockers. With it the kit can tell a request that waits for another worker from a slow one.
	Blocked func(ctx context.Context, backendPID uint32) (by []uint32, err error)
	// Outcome tells whether an error of the store proves that the call changed nothing. If nil, the kit uses
	// [model.OutcomeOf], which knows the errors of the package model. Return that for every error that you do not know.
	Outcome func(error) model.Outcome
	// Advance moves the server's clock forward. It matters only if Contract.Clock is ServerClock. If nil, the kit waits
	// in real time, and tests several namespaces meanwhile. With Advance it tests one namespace at a time, because the
	// server has one clock. When the test begins, that clock must show the time of this machine; it keeps running.
	Advance func(ctx context.Context, d time.Duration) error
	// FakeClock returns the clock of a namespace. scenarios.InMemoryWithFakeClock sets it.
	FakeClock func(namespace string) FakeClock
	// File returns the database of a namespace, if that is a file. The package sqlitetest sets it.
	File func(namespace string) File

	// Process lets workers run as processes of their own, if EFFECTONCE_WORKERS=process is set. It needs Upstream. If
	// nil, workers are goroutines.
	Process *Process

	_ struct{}
}

// Env is what the kit passes to the Open functions of a [Harness]: the surroundings of one worker.
type Env struct {
	// Alive is done when this worker crashes. Stop the handle's background work then, such as a heartbeat.
	//
	// A consumer that lives in the test's process should also check Alive.Err() between two steps of its work, and stop
	// if it is not nil. This is how the kit crashes it in the middle of a delivery. For a consumer on a server the kit
	// cuts the connection instead.
	Alive context.Context
	// Serving ends with Alive, and earlier if the worker is to shut down in the middle of a job. It is nil outside a handler's test.
	Serving context.Context
	// Namespace separates test cases that run at the same time. Use it as a schema, a key prefix or a map key. Records
	// of one namespace must be invisible in another one, unless Contract.SharedNamespace is set.
	Namespace string
	// Worker is the worker's number, from 1. Each consumer of a handler has a number of its own.
	Worker int
	// Addr is the host:port to connect to: the proxy of this worker. Empty if the harness has no Upstream.
	Addr string
	// MoreAddrs are the same for MoreUpstreams.
	MoreAddrs []string
	// Now is the worker's clock. The kit can make it run ahead or behind.
	Now func() time.Time
	_   struct{}
}
