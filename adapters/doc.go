// Package adapters plugs a message-dedup store into the kit's tests.
//
// Name your store's functions in a [ByKey], a [ByClaim] or an [Inbox], and pass that to [Database.Store] or [InMemory].
// For what these cannot do, fill in a [Harness]: it tells the kit how to open a store, and how to break the server under it.
//
// The folders below this package hold stores that are ready to use (memory, redis, redisttl, postgres), a consumer loop
// (consume), and a store with its test to copy (template). This package imports only the model and the standard
// library, so it adds no driver to your module.
package adapters
