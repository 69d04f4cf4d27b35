// Package mariadbserver gets a MariaDB server for tests, like package backend, which has the documentation. A program that
// imports only this package compiles no driver of another server.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package mariadbserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Options choose the server. They are those of package backend.
type Options = server.Options

// Open returns a MariaDB server. An existing server may also be a MySQL. The error is a backend.Absent if no server is
// available, and another one if the server does not work.
//
// The DSN is one for go-sql-driver. On a private server it logs in as an administrator, to the empty database "test".
func Open(ctx context.Context, o Options) (*server.Server, error) {
	return server.Opener{Name: server.NameMariaDB, Connect: connect, Start: start}.Open(ctx, o)
}

// Pool returns the servers of package mariadbtest.
func Pool() *server.Pool { return server.NewPool(Open) }
