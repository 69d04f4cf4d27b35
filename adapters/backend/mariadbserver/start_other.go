//go:build !unix

package mariadbserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func start(_ context.Context, o server.Options) (*server.Server, error) {
	return nil, server.NeedUnix(o, server.NameMariaDB)
}
