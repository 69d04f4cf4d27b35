package scenarios

import (
	"context"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
	"github.com/effectonce/effectonce/scenarios/internal/experiment"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Handler is your code for one delivery:
//
//	func(ctx context.Context, m scenarios.Message) error
//
// nil acknowledges the message. After an error the message comes again. Give a handler to [Database.Handler] or
// [InProcess]. See [adapters.Handler].
type Handler = adapters.Handler

// Message is one delivery to a [Handler]. Its fields ID, Event, Kind and Body, and its methods such as Apply and ApplyTx, are
// documented at [adapters.Message]:
//
//	go doc github.com/effectonce/effectonce/adapters.Message
type Message = adapters.Message

// Harness tells [Test] how to open the code under test, and how to break its server. A [Database], [InProcess], [InMemory] or
// the package of a broker usually makes it. Its fields are documented at [adapters.Harness].
type Harness = adapters.Harness

// Env is what a [Harness] gets to open one worker: its namespace, the address of its proxy, and its clock. Its fields are
// documented at [adapters.Env].
type Env = adapters.Env

// Server holds the functions that kill, pause and restart the server of a [Harness]. Its fields are documented at
// [adapters.Server].
//
// A crash is kill -9, and no loss of power. Data that it loses violates SurvivesRestart, unless the contract says LosesOnCrash:
//   - Postgres loses the last commits with synchronous_commit=off. Otherwise it loses nothing, even with fsync=off.
//   - Redis loses everything without persistence, and nothing with appendfsync no or always. With everysec it loses up to two
//     seconds of writes, if an fsync is under way.
type Server = adapters.Server

// Process says how the workers of a store start as processes, for the option [Workers]. Its fields are documented at
// [adapters.Process]. For a handler or a loop, use package processtest.
type Process = adapters.Process

// Consumer is an interface for a store together with its handler, tested as a black box. See [adapters.Consumer]. A [Handler] is
// simpler.
type Consumer = adapters.Consumer

// BatchConsumer is a [Consumer] that takes several messages in one call. See [adapters.BatchConsumer].
type BatchConsumer = adapters.BatchConsumer

// Contract states facts about a store, such as its clock and its precision. Its fields are documented at [model.Contract].
type Contract = model.Contract

// Spaces keeps one S for each namespace; [PerNamespace] makes it. Its methods are documented at [adapters.Spaces].
type Spaces[S any] = adapters.Spaces[S]

// Lease is a short lease for a handler under test. Most handlers can keep their own, because the kit ages their data. Use this
// one if a claim cannot be aged: plans then wait in real time until it ends. See also [HandlerLease].
//
// Ageing cannot end a claim whose token is a time, or whose time is in memory or in a text or JSON column. Only the test of a
// store ages such columns.
const Lease = config.HandlerLease

// InProcess makes a [Harness] for a handler without a server. open makes the handler of one worker, and is called again after
// that worker has crashed. So make a store that the workers share outside of open.
func InProcess(open func() Handler) Harness {
	return Harness{OpenHandler: func(context.Context, Env) (Handler, error) { return open(), nil }}
}

// Must returns v. It panics on an error, and the test of a handler then reports that error.
func Must[T any](v T, err error) T { return handlertest.Must(v, err) }

// PerNamespace makes one S for each namespace; see [adapters.PerNamespace].
func PerNamespace[S any](open func() S) *Spaces[S] { return adapters.PerNamespace(open) }

// Shared makes a [Harness].Open for a store that lives in the test's process. See [adapters.Shared].
func Shared[S model.Store](open func() S) func(context.Context, Env) (model.Store, error) {
	return adapters.Shared(open)
}

// Tier is how plans run: for the options [Only] and [Without].
type Tier = plan.Tier

// The tiers, in the order in which a test runs them.
const (
	Handwritten = plan.Handwritten // the plans that every run begins with
	Stepped     = plan.Stepped     // random plans, one operation at a time
	Concurrent  = plan.Concurrent  // random plans, all workers at once
	Chaos       = plan.Chaos       // a broker delivers to concurrent workers while faults are injected
)

// FaultClass is a kind of faults in the chaos tier, and a row of the guarantee matrix: for the option [Classes].
type FaultClass = plan.FaultClass

// The fault classes.
const (
	ClassNone          = plan.ClassNone
	ClassBroker        = plan.ClassBroker
	ClassWorkerCrash   = plan.ClassWorkerCrash
	ClassStalledWorker = plan.ClassStalledWorker
	ClassRequest       = plan.ClassRequest
	ClassHandler       = plan.ClassHandler
	ClassEffect        = plan.ClassEffect
	ClassClock         = plan.ClassClock
	ClassWindow        = plan.ClassWindow
	ClassNetwork       = plan.ClassNetwork
	ClassServerCrash   = plan.ClassServerCrash
	ClassServerPause   = plan.ClassServerPause
	ClassServerRestart = plan.ClassServerRestart
	ClassConnections   = plan.ClassConnections
	ClassFailover      = plan.ClassFailover
	ClassAll           = plan.ClassAll
)

// Event is what the test of an outbox relay asks your code to write. Its fields ID, Key and Body are documented at
// [adapters.Event].
//
// If a relay gives an event up, the later events of its Key must still arrive, unless the test has [InOrder]. If it still repeats
// a published event after [RecoversWithin] without faults, the verdict is NEVER ENDS.
type Event = adapters.Event

// Experiment is the result of [DeliveryExperiment]. Its method String prints a table, and Wrong lists unexpected results.
type Experiment = experiment.Experiment
