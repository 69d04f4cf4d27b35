// Package pgserver gets a Postgres server for tests, like package backend, which has the documentation. A program that imports
// only this package compiles no driver of another server.
package pgserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Options choose the server. They are those of package backend.
type Options = server.Options

// Open returns a Postgres server. The error is a backend.Absent if none is available, and another one if the server does not
// work.
func Open(ctx context.Context, o Options) (*server.Server, error) {
	return newOpener().Open(ctx, o)
}

func newOpener(settings ...string) server.Opener {
	return server.Opener{Name: server.NamePostgres, Connect: connect, Start: start, Settings: settings, DSNSuffix: environmentOverrides}
}

// Pool returns the servers of package pgtest. A private one runs without autovacuum, which would take locks and change query plans
// in the middle of a test.
func Pool() *server.Pool {
	return server.NewPool(newOpener("autovacuum=off").Open)
}
