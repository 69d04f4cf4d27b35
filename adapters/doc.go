// Package adapters has the types that both the engine and the servers need. Package scenarios has aliases of those that a test uses,
// such as [Handler], [Message] and [Harness]. Their fields and methods are documented here.
//
// The folders below this package hold stores that are ready to use (memory, redis, redisttl, postgres), a consumer loop
// (consume), and a store with its test to copy (template). Outside the kit, this package imports only the standard
// library, so it adds no driver to your module.
package adapters
