package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/adapters/postgres"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := errors.Join(server.close(), fsyncServer.close()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// The first test that needs a server starts it. Only a benchmark needs the one with fsync, because no test is about
// power loss.
var (
	server      = newSharedServer(false)
	fsyncServer = newSharedServer(true)
)

type sharedServer struct {
	*backend.Shared
	fsync bool
	admin *postgres.Admin // creates and drops the namespaces
	raw   *pgxpool.Pool   // plays other sessions
}

func newSharedServer(fsync bool) *sharedServer {
	s := &sharedServer{fsync: fsync}
	s.Shared = backend.Share(s.open)
	return s
}

func (s *sharedServer) open(ctx context.Context, o backend.Options) (*backend.Server, error) {
	o.Fsync = s.fsync
	server, err := backend.Postgres(ctx, o)
	if err != nil {
		return nil, err
	}
	if s.admin, err = postgres.OpenAdmin(ctx, server.DSN()); err == nil {
		s.raw, err = pgxpool.New(ctx, server.DSN())
	}
	if err != nil {
		return nil, errors.Join(err, server.Close())
	}
	return server, nil
}

// namespace creates a schema with its tables, and drops it when the test ends.
func (s *sharedServer) namespace(t testing.TB) string {
	t.Helper()
	s.Need(t)
	namespace := namespaces.New(rand.Uint64(), 1)
	if err := s.admin.Prepare(testContext(t), namespace); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitAtMost)
		defer cancel()
		if err := s.admin.Drop(ctx, namespace); err != nil {
			t.Error(err)
		}
	})
	return namespace
}

func (s *sharedServer) close() error {
	if s.raw != nil {
		s.raw.Close()
	}
	if s.admin != nil {
		s.admin.Close()
	}
	return s.Shared.Close()
}
