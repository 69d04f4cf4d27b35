// Package redisserver gets a Redis server for tests, like package backend, which has the documentation. A program that imports
// only this package compiles no driver of another server.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package redisserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Options choose the server. They are those of package backend.
type Options = server.Options

// Open returns a Redis server, never miniredis. The error is a backend.Absent if none is available, and another one if the
// server does not work.
func Open(ctx context.Context, o Options) (*server.Server, error) {
	return server.Opener{Name: server.NameRedis, Connect: connect, Start: startAlone}.Open(ctx, o)
}

func startAlone(ctx context.Context, o Options) (*server.Server, error) {
	return start(ctx, o, "")
}

// Pool returns the servers of package redistest.
func Pool() *server.Pool {
	settings := []string{"databases=256"}
	return server.NewPool(server.Opener{Name: server.NameRedis, Connect: connect, Start: startAlone, Settings: settings}.Open)
}
