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

// How a store, an inbox or a consumer is plugged in; package adapters describes each type.
type (
	Harness       = adapters.Harness
	Env           = adapters.Env
	Consumer      = adapters.Consumer
	BatchConsumer = adapters.BatchConsumer
	Handler       = adapters.Handler
	Message       = adapters.Message
	Server        = adapters.Server
	Process       = adapters.Process

	Store    = adapters.Store
	ByKey    = adapters.ByKey
	Inbox    = adapters.Inbox
	Call     = adapters.Call
	Contract = model.Contract

	ByClaim[C any]   = adapters.ByClaim[C]
	Spaces[S any]    = adapters.Spaces[S]
	Database[DB any] = adapters.Database[DB]
	Two[A, B any]    = adapters.Two[A, B]
)

// Lease is the lease for a handler under test. If your handler takes the lease of its claims as a parameter, pass this one:
// the kit waits until leases end. If it does not, tell the kit with [HandlerLease].
const Lease = config.HandlerLease

// InProcess makes a [Harness] for a handler without a server. open makes the handler of one worker, and is called again after
// that worker has crashed.
func InProcess(open func() Handler) Harness {
	return Harness{OpenHandler: func(context.Context, Env) (Handler, error) { return open(), nil }}
}

// InMemory makes a [Harness] for a store in the test's process. open makes a new, empty store, and names its functions in a
// [ByKey], a [ByClaim] or an [Inbox]. See [adapters.InMemory].
func InMemory(open func() Store) Harness { return adapters.InMemory(open) }

// Must returns v. It panics on an error, and the test of a handler then reports that error. It keeps the function that opens
// a handler short.
func Must[T any](v T, err error) T { return handlertest.Must(v, err) }

// PerNamespace makes one S for each namespace, the first time it is needed: a store, a consumer's database, or a ledger of
// effects. See [adapters.PerNamespace].
func PerNamespace[S any](open func() S) *Spaces[S] { return adapters.PerNamespace(open) }

// Both joins two databases on two servers, such as a Postgres and the Redis beside it. See [adapters.Both].
func Both[A, B any](a Database[A], b Database[B]) Database[Two[A, B]] { return adapters.Both(a, b) }

// Shared makes a [Harness].Open for a store that lives in the test's process. All workers of a namespace share one store. See
// [adapters.Shared].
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

// Event is what the test of an outbox relay asks your code to write.
type Event = adapters.Event

// Experiment is the result of [DeliveryExperiment].
type Experiment = experiment.Experiment
