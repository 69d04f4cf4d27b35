package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
)

// All tests share these servers, because they only break the network between the server and its client. Each starts when the
// first test needs it.
var (
	sharedPostgres = backend.Share(backend.Postgres)
	sharedRedis    = backend.Share(backend.RealRedis)
	sharedMariaDB  = backend.Share(backend.MariaDB)
)

type openServer = func(context.Context, backend.Options) (*backend.Server, error)

// privateServer is for a test that changes the whole server.
func privateServer(t *testing.T, open openServer, settings ...string) *backend.Server {
	t.Helper()
	server := backend.Share(func(ctx context.Context, o backend.Options) (*backend.Server, error) {
		o.Force = backend.KindProcess
		o.RedisURL = ""
		o.MariaDBDSN = ""
		o.Settings = settings
		return open(ctx, o)
	})
	t.Cleanup(func() { noError(t, server.Close()) })
	return server.Need(t)
}

func TestMain(m *testing.M) {
	code := m.Run()
	if err := errors.Join(sharedPostgres.Close(), sharedRedis.Close(), sharedMariaDB.Close()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}
