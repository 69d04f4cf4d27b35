// Package adapters connects your code to the kit. Package scenarios has aliases of its main types; their fields and methods are
// documented here.
//
//   - A message handler is a [Handler], and gets a [Message]. A scenarios.Database gives each worker its connections, and watches the
//     effects.
//   - A consume loop or an outbox relay is a [Loop]. The packages kafkatest, natstest and rabbittest below scenarios make one.
//   - A dedup store is a [Store]: a [ByKey], a [ByClaim], a [Marker] or an [Inbox]. Pass it to scenarios.Database.Store or
//     [InMemory].
//
// Each of them ends up in a [Harness], which scenarios.Test takes. Fill one in yourself for what these cannot do.
//
// The folders below this package hold stores that are ready to use (memory, redis, redisttl, postgres), a consumer loop
// (consume), and a store with its test to copy (template). Outside the kit, this package imports only the standard
// library, so it adds no driver to your module.
package adapters
