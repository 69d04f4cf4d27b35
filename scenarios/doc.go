// Package scenarios tests idempotent consumers: does a message that arrives twice have its effect exactly once? It takes a
// message handler, a consume loop, an outbox relay or a dedup store.
//
// Most teams test their handler. Package pgtest, redistest or mariadbtest brings the server:
//
//	func TestOrders(t *testing.T) {
//		scenarios.MustRun(t)
//		db := pgtest.Database[*sql.DB](t, schema).Watch("orders", "SELECT count(*) FROM orders WHERE event_id = $1")
//		scenarios.Test(t, db.Handler(func(db *sql.DB) scenarios.Handler { … }))
//	}
//
// Packages kafkatest, natstest and rabbittest run a loop or a relay, and providertest stands for an HTTP provider.
// With processtest each worker is a real process.
// For a dedup store, name its functions in a [Store].
//
// [Test] fails with the steps that show what went wrong, and with a command that repeats them. [SelfCheck] shows that it would
// find a bug in your code: it spoils the code on purpose, and fails if nobody notices. Settings come as options or from the
// environment, see [Settings].
//
// Test also writes the failing plan to testdata/effectonce in the folder of your package. Each later run of the test begins with
// the plans there. In CI, and with EFFECTONCE_KEEP=0, it writes none.
//
// The package imports rapid, which registers flags of its own (-rapid.*) in the test binary. They have no effect here.
package scenarios
