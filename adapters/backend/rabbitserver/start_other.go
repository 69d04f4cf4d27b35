//go:build !unix

package rabbitserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func start(_ context.Context, o Options) (*server.Server, error) {
	return nil, server.NeedUnix(o, server.NameRabbitMQ)
}
