// Package mariadbserver gets a MariaDB server for tests, like package backend, which has the documentation. A program that
// imports only this package compiles no driver of another server.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package mariadbserver

import (
	"context"
	"crypto/tls"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Options choose the server. They are those of package backend.
type Options = server.Options

// Open returns a MariaDB server. An existing server may also be a MySQL; for it the program has to import
// github.com/go-sql-driver/mysql. The error is a backend.Absent if no server is available, and another one if the server does
// not work.
//
// The DSN is one for go-sql-driver. On a private server it logs in as an administrator, to the empty database "test".
func Open(ctx context.Context, o Options) (*server.Server, error) {
	return server.Opener{Name: server.NameMariaDB, Connect: connect, Start: start}.Open(ctx, o)
}

// PoolWithTLS returns the servers of package mariadbtest. tlsOf returns the TLS settings of a DSN,
// or nil. Only the driver knows those of mysql.RegisterTLSConfig, and this package does not import it.
func PoolWithTLS(tlsOf func(dsn string) *tls.Config) *server.Pool {
	connect := func(ctx context.Context, dsn string) (*server.Server, error) {
		return connectWith(ctx, mysqlDriver, dsn, tlsOf(dsn))
	}
	opener := server.Opener{Name: server.NameMariaDB, Connect: connect, Start: start}
	return server.NewPool(opener.Open)
}
