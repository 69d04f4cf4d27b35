// Package adapters has the types that both the engine and the servers need. Package scenarios has aliases of those that a test uses,
// such as [Handler], [Message] and [Harness]. Their fields and methods are documented here.
//
// Outside the kit, this package imports only the standard library, so it adds no driver to your module.
package adapters
