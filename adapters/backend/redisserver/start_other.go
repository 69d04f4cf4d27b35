//go:build !unix

package redisserver

import (
	"context"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func start(_ context.Context, o server.Options, _ string) (*server.Server, error) {
	return nil, server.NeedUnix(o, server.NameRedis)
}
