// Package scenarios tests idempotent consumers: does a message that arrives twice have its effect exactly once?
//
// Call [Test] with a message handler, a consume loop, an outbox relay or a dedup store. Most teams test their handler:
//
//	func TestOrders(t *testing.T) {
//		const schema = `CREATE TABLE …`
//		db := pgtest.Database[*sql.DB](t, schema).Watch("orders", "SELECT count(*) FROM orders WHERE event_id = $1")
//		scenarios.Test(t, db.Handler(func(db *sql.DB) scenarios.Handler { … }))
//	}
//
// [Test] shows this test whole. manual/limits.md lists what a test can miss.
//
// # The names that you need
//
//   - In each test: [Test]. [Accept] states a risk that you can live with.
//   - For a handler: [Handler], [Message], and a [Database] from package pgtest, mariadbtest, sqlitetest or redistest. [Webhook]
//     adapts an http.Handler, [Idempotent] a wrapper, and [Middleware] an Idempotency-Key middleware.
//     [Both] joins two servers, and [InProcess] needs none.
//   - For a store: [ByKey], [ByClaim], [Marker] or [Inbox], whose functions get a [Call]. Pass the store to the method Store of a
//     Database, to [InMemory], or to [InMemoryWithFakeClock].
//   - For a loop or a relay: package kafkatest, natstest or rabbittest.
//
// Package providertest stands for an HTTP provider. With package processtest, each worker is a real process. Each further [Option]
// describes your service or sizes the run, and [Settings] lists the environment variables.
//
// # When a test fails
//
// Test prints the steps that show what went wrong, and a command that repeats them. It also keeps the failing plan in
// testdata/effectonce, for later runs. manual/failures.md explains both.
//
// To see whether a passing test would notice a bug, call [SelfCheck].
//
// The package imports rapid, which registers flags of its own (-rapid.*) in the test binary. -rapid.seed gives the seed
// if neither [Seed] nor EFFECTONCE_SEED does. The other flags apply only to your own properties.
package scenarios
