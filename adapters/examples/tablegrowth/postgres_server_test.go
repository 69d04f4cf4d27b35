package tablegrowth_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/adapters/postgres"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := server.close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// server is started by the first test that needs it.
var server = newSharedServer()

type sharedServer struct {
	*backend.Shared
	admin *postgres.Admin // creates and drops namespaces
	pool  *pgxpool.Pool   // for tests that look into the tables or act as another client
}

func newSharedServer() *sharedServer {
	s := &sharedServer{}
	s.Shared = backend.Share(s.open)
	return s
}

func (s *sharedServer) open(ctx context.Context, o backend.Options) (*backend.Server, error) {
	server, err := backend.Postgres(ctx, o)
	if err != nil {
		return nil, err
	}
	if s.admin, err = postgres.OpenAdmin(ctx, server.DSN()); err == nil {
		s.pool, err = pgxpool.New(ctx, server.DSN())
	}
	if err != nil {
		return nil, errors.Join(err, server.Close())
	}
	return server, nil
}

func (s *sharedServer) close() error {
	if s.admin != nil {
		s.admin.Close()
	}
	if s.pool != nil {
		s.pool.Close()
	}
	return s.Shared.Close()
}

// dropTimeout is long enough to drop a namespace with a million records.
const dropTimeout = 30 * time.Second

// namespace creates a schema with the tables of adapters/postgres, and drops it at the end of the test.
func (s *sharedServer) namespace(t testing.TB) string {
	t.Helper()
	s.Need(t)
	namespace := namespaces.New(rand.Uint64(), 1)
	must(t, s.admin.Prepare(t.Context(), namespace))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), dropTimeout)
		defer cancel()
		if err := s.admin.Drop(ctx, namespace); err != nil {
			t.Error(err)
		}
	})
	return namespace
}

// dial opens a pool for one worker. It connects to addr, which may be a proxy, and uses the namespace as application name.
func dial(ctx context.Context, dsn, namespace, addr string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, err
	}
	config.ConnConfig.Host, config.ConnConfig.Port = host, uint16(n)
	config.ConnConfig.RuntimeParams["application_name"] = namespace
	return pgxpool.NewWithConfig(ctx, config)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var t0 = time.Date(2031, 3, 30, 12, 0, 0, 0, time.UTC)
