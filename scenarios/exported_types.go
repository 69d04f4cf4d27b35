package scenarios

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
	"github.com/effectonce/effectonce/scenarios/internal/experiment"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/fakeclock"
)

// Database is a server with your schema. DB is what one worker gets of it, such as a *sql.DB. The packages pgtest, mariadbtest
// and redistest make one.
//
// Its methods Watch, WatchFunc, Seed, SeedSQL, DeadLetters and Cleanup describe your data, and each returns a new Database.
// Handler, Service and Store return the [Harness] for [Test]. They are documented at [adapters.Database]:
//
//	go doc github.com/effectonce/effectonce/adapters.Database
//
// A watch ignores serials and generated ids. It misses a time that is wrong by up to 30 minutes. For a date, or a time without
// seconds, that limit is 26 hours.
type Database[DB any] = adapters.Database[DB]

// Handler is your code for one delivery:
//
//	func(ctx context.Context, m scenarios.Message) error
//
// nil acknowledges the message. After an error the message comes again. Give a handler to [adapters.Database.Handler] or
// [InProcess]. See [adapters.Handler].
//
// The test of a handler has these limits:
//   - If your code detects a timeout by its context instead of the error, that timeout must be at most two seconds, and at most
//     half of the lease. Otherwise the kit does not wait for it.
//   - The kit injects no fault into a request that only a worker's first delivery makes, such as a lazy load.
//   - The kit can stop a worker between two requests only on a client that it has opened.
type Handler = adapters.Handler

// Message is one delivery to a [Handler]. Its fields are ID, Event, Kind and Body. ID is the same in each delivery of a
// message.
//
// If the test watches no data, the handler announces its effect with the methods Apply, ApplyTx or SQL. Named, WithKey and
// PutAside refine that. They are documented at [adapters.Message]:
//
//	go doc github.com/effectonce/effectonce/adapters.Message
type Message = adapters.Message

// Two is what a worker gets of [Both]: a struct with the fields First and Second.
type Two[A, B any] = adapters.Two[A, B]

// Harness tells [Test] how to open the code under test, and how to break its server. A [Database], [InProcess], [InMemory] or
// the package of a broker usually makes it. Its fields are documented at [adapters.Harness].
//
// The harness of a consume loop has these limits:
//   - A record that looks like a dead letter can hide a loss. A retry counter in a NATS bucket is such a record.
//   - The kit breaks only the requests to the broker that it has seen for a new message, a duplicate or a failing handler.
//   - No scene ends the lease of a claim in your database, or breaks its takeover. So also test your code as a [Handler].
//   - The search has no races in retries, in dead letters, or from the third delivery on.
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

// Consumer is an interface for a store together with its handler, tested as a black box. Its method Deliver is documented at
// [adapters.Consumer]. A [Handler] is simpler.
type Consumer = adapters.Consumer

// BatchConsumer is a [Consumer] that takes several messages in one call. Its method DeliverBatch is documented at
// [adapters.BatchConsumer].
type BatchConsumer = adapters.BatchConsumer

// Store names the functions of a dedup store. It is a [ByClaim], a [ByKey], a [Marker] or an [Inbox]. [adapters.Store] says what the kit
// tries with it.
//
// Each of the four types shows a literal to copy. Return it from the function that you pass to [InMemory], or to the method Store
// of a [Database]. The documentation of the packages pgtest and redistest has a whole test.
//
// The test has to know how a DONE message is forgotten:
//   - Prune removes the messages that were completed before its cut-off.
//   - TTL is the time after which the store may forget one.
//   - Forever says that it never does.
//
// When the kit ages a store's data, it leaves a time in a text as it is if moving it would change a key, a token or a stored result.
//
// These bugs pass, because each looks like an answer that is right for some store:
//   - Two racing workers both get "busy".
//   - Begin wrongly refuses a message just before another worker completes it.
//   - A TTL is up to three times too long.
//   - The lease is used up while Begin waits for a lock.
//   - Complete fails, and removes its own DONE or claim.
//   - Complete hides an error, and the claim that it leaves ends when DONE would have ended.
//   - Another payload takes over an abandoned claim, and then gets the late worker's response.
//   - The store changes an empty, null or binary response.
//   - With Cap, a live claim is evicted after more than 1,000 others. The pass says if it saw that.
//   - With Cap, a takeover keeps the first claim's place in the order of eviction.
//
// The test can also miss:
//   - a forgotten rollback with database/sql, which rolls back when the call's context ends
//   - in a large cache, a key that is evicted too early after it has come again
//   - a clean-up job that leaves some expired records behind
//   - endless growth of a table that only Complete uses, because it counts as business data
//   - a race between two calls of one owner, if a claim belongs to the replica that made it
//   - the renewals of a lock whose lease the kit ages; test such a lock with [Idempotent]
//   - a mishandled error of the effect, if the store drops it, panics, backs off, executes Call.SQL, or completes by key
type Store = adapters.Store

// ByClaim is a [Store] whose Begin returns a claim of type C, such as a token. Complete returns an error if another worker has
// taken the claim over.
//
//	return scenarios.ByClaim[string]{
//		ErrBusy: errBusy, // Begin returns it while another worker has the message
//		Begin: func(ctx context.Context, c scenarios.Call) (token string, granted bool, err error) {
//			return store.Begin(ctx, c.Key(), c.Lease())
//		},
//		Complete: func(ctx context.Context, c scenarios.Call, token string) error {
//			return store.Complete(ctx, c.Key(), token)
//		},
//		Release: func(ctx context.Context, c scenarios.Call, token string) error {
//			return store.Release(ctx, c.Key(), token)
//		},
//		Prune: func(ctx context.Context, before time.Time) (removed int, err error) {
//			return store.Prune(ctx, before)
//		},
//	}
//
// Set Begin, Complete, and one of Prune, TTL and Forever. For a DONE message, Begin returns false or the error in ErrDone. If it
// refuses a held message in the same way, the test fails as inconclusive. All fields are documented at [adapters.ByClaim].
type ByClaim[C any] = adapters.ByClaim[C]

// ByKey is a [Store] whose Begin returns only whether it granted the claim.
//
//	return scenarios.ByKey{
//		ErrBusy: errBusy, // Begin returns it while another worker has the message
//		Begin: func(ctx context.Context, c scenarios.Call) (granted bool, err error) {
//			return store.Begin(ctx, c.Key(), c.Lease())
//		},
//		Complete: func(ctx context.Context, c scenarios.Call) error {
//			return store.Complete(ctx, c.Key())
//		},
//		Release: func(ctx context.Context, c scenarios.Call) error {
//			return store.Release(ctx, c.Key())
//		},
//		TTL: 24 * time.Hour,
//	}
//
// Set Begin, Complete, and one of Prune, TTL and Forever. For a DONE message, Begin returns false or the error in ErrDone. If it
// refuses a held message in the same way, the test fails as inconclusive. All fields are listed at [adapters.ByKey].
//
// If Complete calls Call.ApplyTx, it must skip the effect of a message that is already DONE.
//
// Such a store cannot refuse a worker that comes back after its lease, so the test has to [Accept] the risk [LateWorker].
type ByKey = adapters.ByKey

// Marker is a [Store] whose single call checks and marks a message, as SET NX does. Release removes the mark after the work has
// failed.
//
//	return scenarios.Marker{
//		Mark: func(ctx context.Context, c scenarios.Call) (isNew bool, err error) {
//			return store.Mark(ctx, c.Key())
//		},
//		Release: func(ctx context.Context, c scenarios.Call) error {
//			return store.Release(ctx, c.Key())
//		},
//		TTL: 24 * time.Hour,
//	}
//
// Set Mark, and one of Prune, TTL and Forever. All fields are documented at [adapters.Marker].
//
// A crash after the mark loses the message, so the test has to [Accept] the risk [CrashBlocksMessage].
type Marker = adapters.Marker

// Inbox is a [Store] that records a message and its effect in one transaction. Once returns false for a duplicate.
//
//	return scenarios.Inbox{
//		Once: func(ctx context.Context, c scenarios.Call) (applied bool, err error) {
//			return store.Once(ctx, c.Key(), func(tx *sql.Tx) error { return c.ApplyTx(ctx, tx) })
//		},
//		Prune: func(ctx context.Context, before time.Time) (removed int, err error) {
//			return store.Prune(ctx, before)
//		},
//	}
//
// Set Once, and one of Prune, TTL and Forever. All fields are documented at [adapters.Inbox].
type Inbox = adapters.Inbox

// Call has the arguments for one function of a [Store]. Pass on those that your store takes. [adapters.Call] has the details of
// these methods:
//
//	Key() string          // identifies the message
//	Consumer() string     // the first half of a key in two parts
//	ID() string           // the second half
//	Now() time.Time       // the worker's time
//	Lease() time.Duration // how long the claim of a Begin or an Extend lasts
//
//	Fingerprint() string  // a hash of the payload
//	Result() []byte       // the handler's response, for a Complete that stores it
//	Replay(result []byte) // takes the stored response that Begin has found
//
//	ApplyTx(ctx context.Context, tx any) error // makes the effect in the store's transaction
//	Apply(ctx context.Context) error           // makes the effect of a store in memory
//	SQL() string                               // the effect as a statement
//
// After a release or the end of the lease, a store may refuse another fingerprint. It may also grant the claim, and must then
// keep the new fingerprint. If two workers have completed a message by key, either result is right.
//
// The effect of one message fails in at most two calls, because a store may give up at the third. If the store then backs off,
// that must end within Contract.Redelivery, or within 5 s if plans wait in real time.
type Call = adapters.Call

// Contract states facts about a store, such as its clock and its precision. The zero value is the strictest. Its fields are
// documented at [model.Contract].
type Contract = model.Contract

// Spaces keeps one S for each namespace; [PerNamespace] makes it. Its methods are documented at [adapters.Spaces].
type Spaces[S any] = adapters.Spaces[S]

// Lease is a short lease for a handler under test. Most handlers can keep their own, because the kit ages their data. Use this
// one if a claim cannot be aged: plans then wait in real time until it ends. See also [HandlerLease].
//
// Ageing cannot end a claim in these cases:
//   - The claim's time is in memory, or in a text or JSON column. Only the test of a store ages such columns.
//   - The claim's token is a time.
//   - Your effect runs in a transaction, and your code reads a stored time. Tables cannot age under an open transaction.
const Lease = config.HandlerLease

// InProcess makes a [Harness] for a handler without a server. open makes the handler of one worker, and is called again after
// that worker has crashed. So make a store that the workers share outside of open.
func InProcess(open func() Handler) Harness {
	return Harness{OpenHandler: func(context.Context, Env) (Handler, error) { return open(), nil }}
}

// InMemory makes a [Harness] for a store in the test's process. open makes a new, empty store, and names its functions in a
// [ByKey], a [ByClaim], a [Marker] or an [Inbox]. The example of each of these types calls InMemory. See also [adapters.InMemory].
//
// The test can miss a race that needs a window of a few nanoseconds. It does not see what a clean-up job on the real clock
// removes.
func InMemory(open func() Store) Harness { return adapters.InMemory(open) }

// AnyServer is a TCP server that the kit does not know. See [adapters.AnyServer].
type AnyServer = adapters.AnyServer

// OnServer makes a [Harness] for a store on any TCP server. open connects one worker to addr. See also [adapters.OnServer].
//
// The kit breaks only the network of such a server, so it misses a store that mishandles the server's error replies.
func OnServer(s AnyServer, open func(addr string) Store) Harness { return adapters.OnServer(s, open) }

// InMemoryWithFakeClock is [InMemory] for a store that reads time.Now. Each store lives in a testing/synctest bubble, where hours
// pass at once. So it keeps the lease and the TTL of production.
//
// open has to make every channel, context and goroutine of the store. The use of a bubble's channel from outside is a fatal error,
// and a clock goroutine of a whole package does not follow the fake clock. So end the store in its field Close, and never use
// t.Cleanup or t.Context() in open.
//
// A janitor goroutine need not stop. Give it an interval of a minute, because one that ticks each second makes the test slow.
// The clock cannot move while the store waits for I/O or sleeps under a lock, and the test then ends with an error. If the
// lease is above 5 s and the TTL above 10 s, they may be wrong by a second; set Contract.Precision for a stricter check.
//
// The test misses a race between a call and a janitor or a background write.
func InMemoryWithFakeClock(t *testing.T, open func() Store) Harness {
	t.Context().Done() // a context makes its channel at the first use, which must not be in a bubble
	return adapters.InMemoryOn(func() adapters.FakeClock { return fakeclock.Start(t) }, open)
}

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

// Event is what the test of an outbox relay asks your code to write. Its fields ID, Key and Body are documented at
// [adapters.Event].
//
// If a relay gives an event up, the later events of its Key must still arrive, unless the test has [InOrder]. If it still repeats
// a published event after [RecoversWithin] without faults, the verdict is NEVER ENDS.
//
// The test of a relay can miss:
//   - a bug that needs both a full batch and a fault
//   - an event that is published for ever, but less often than every five seconds
//   - a race between two relays, because a relay has no search
//   - a changed id, if the field's name does not look like an id, or the duplicate comes over five seconds after a lost ack
//   - a writer that commits the outbox row before the business change
type Event = adapters.Event

// Experiment is the result of [DeliveryExperiment]. Its method String prints a table, and Wrong lists unexpected results.
type Experiment = experiment.Experiment
