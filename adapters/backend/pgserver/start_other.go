//go:build !unix

package pgserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func start(_ context.Context, o server.Options) (*server.Server, error) {
	return nil, server.NeedUnix(o, server.NamePostgres)
}

func cloneAsStandby(context.Context, *server.Server, *server.Server) error {
	return server.NeedUnix(server.Options{}, server.NamePostgres)
}
