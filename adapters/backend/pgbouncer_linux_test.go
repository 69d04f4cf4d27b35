package backend

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startPgbouncer returns the DSN of a pooler that gives each transaction a session without any state.
func startPgbouncer(t *testing.T, s *Server) (dsn string) {
	bin := server.FindProgram(Options{}, "pgbouncer")
	if bin == "" {
		t.Skip("install the Debian package pgbouncer, and run go test with -count=1")
	}
	p, err := server.NewProcess("pgbouncer", "postgres")
	check(t, err)
	t.Cleanup(func() { check(t, p.Close()) })
	users, err := p.WriteSecret("users", fmt.Sprintf("%q %q\n", "postgres", server.ProcessOf(s).Password))
	check(t, err)
	p.Argv = func(port int) []string {
		dsn = strings.Replace(s.DSN(), s.Addr, server.Loopback(port), 1)
		config, err := p.WriteSecret(fmt.Sprint(port, ".ini"), fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = md5
auth_file = %s
pool_mode = transaction
server_reset_query_always = 1
`, server.ProcessOf(s).Port, port, users))
		check(t, err)
		return []string{bin, config}
	}
	p.Ready = func(ctx context.Context, _, _ int) error {
		conn, err := pgx.Connect(ctx, dsn)
		if err != nil {
			return err
		}
		return conn.Close(ctx)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	check(t, p.StartOnFreePort(ctx))
	return dsn
}

func TestPostgresStoreWorksBehindPgbouncer(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	pooler := startPgbouncer(t, startServer(t, Postgres, Options{Force: KindProcess}))
	for _, mode := range []string{"cache_statement", "simple_protocol"} {
		s := startServer(t, Postgres, Options{PostgresDSN: pooler + "&default_query_exec_mode=" + mode})
		store := postgres.Harness(t, s, "")
		store.Name, store.Contract, store.Blocked = mode, postgres.Contract(), nil
		inbox := store
		store.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			return postgres.OpenWorker(ctx, s.DSN(), env.Namespace, env.Addr)
		}
		inbox.Contract.NoLease, inbox.ExternalSystem = true, nil
		inbox.OpenInbox = func(ctx context.Context, env scenarios.Env) (model.Inbox, error) {
			return postgres.OpenInboxWorker(ctx, s.DSN(), env.Namespace, env.Addr)
		}
		for name, h := range map[string]scenarios.Harness{"store": store, "inbox": inbox} {
			t.Run(mode+"/"+name, func(t *testing.T) {
				scenarios.Test(t, h, scenarios.Seed(1), scenarios.Plans(100), scenarios.Only(scenarios.Stepped))
			})
		}
	}
}
