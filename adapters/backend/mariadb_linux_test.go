package backend

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// MariaDB's error codes.
const (
	tooManyConnections = 1040
	accessDenied       = 1045
)

// openMariaDB returns a client, and a context that bounds the test's calls.
func openMariaDB(t *testing.T, s *Server) (context.Context, *sql.DB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	db, err := sql.Open("mysql", s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return ctx, db
}

// mariaDBValue returns the single value that a query returns.
func mariaDBValue(ctx context.Context, db *sql.DB, query string) (value string, err error) {
	err = db.QueryRowContext(ctx, query).Scan(&value)
	return value, err
}

func TestPrivateMariaDBHasDocumentedSettings(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	for _, fsync := range []bool{false, true} {
		begun := time.Now()
		s := startServer(t, MariaDB, Options{Force: KindProcess, Fsync: fsync, Settings: []string{"max-allowed-packet=2M"}})
		t.Logf("%v, started after %v", s, time.Since(begun))
		if !strings.Contains(s.Description, "max-allowed-packet=2M") || strings.Contains(s.Description, "fsync on") != fsync {
			t.Error(s)
		}
		ctx, db := openMariaDB(t, s)
		flushed := map[bool]string{false: "2", true: "1"}[fsync]
		for variable, want := range map[string]string{
			"character_set_database": "utf8mb4", "default_storage_engine": "InnoDB", "max_connections": "200", "max_allowed_packet": "2097152",
			"innodb_flush_log_at_trx_commit": flushed, "bind_address": "127.0.0.1", "time_zone": "+00:00",
		} {
			if got, err := mariaDBValue(ctx, db, "SELECT @@"+variable); err != nil || got != want {
				t.Errorf("%s = %q, %v; want %q", variable, got, err, want)
			}
		}
	}
}

func TestKilledMariaDBKeepsAcknowledgedWrites(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	s := startServer(t, MariaDB, Options{Force: KindProcess})
	ctx, db := openMariaDB(t, s)
	if _, err := db.ExecContext(ctx, "CREATE TABLE t AS SELECT 7 AS n"); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Kill(ctx), s.Restart(ctx)); err != nil {
		t.Fatal(err)
	}
	if got, err := mariaDBValue(ctx, db, "SELECT n FROM t"); err != nil || got != "7" {
		t.Errorf("after the restart: %q, %v", got, err)
	}
	if got, err := mariaDBValue(ctx, db, "SELECT @@tmpdir = TRIM(TRAILING '/' FROM @@datadir)"); err != nil || got != "1" {
		t.Errorf("the server shares the folder of its temporary tables: %q, %v", got, err)
	}
	checkStop(t, s, "Shutdown complete")
	if got, err := mariaDBValue(ctx, db, "SELECT n FROM t"); err != nil || got != "7" {
		t.Errorf("after the stop: %q, %v", got, err)
	}
	seen := snapshot(s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	expectGone(t, seen)
}

func TestPrivateMariaDBAsksForPassword(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	s := startServer(t, MariaDB, Options{Force: KindProcess})
	ctx, _ := openMariaDB(t, s)
	for range 2 {
		expectHiddenPassword(t, s)
		for _, login := range []string{"root", "root:wrong", "mysql", "mariadb.sys", ""} {
			db, err := sql.Open("mysql", login+"@tcp("+s.Addr+")/")
			if err != nil {
				t.Fatal(err)
			}
			err = db.PingContext(ctx)
			db.Close()
			if answer, ok := errors.AsType[*mysql.MySQLError](err); !ok || answer.Number != accessDenied && answer.Number != 4151 {
				t.Errorf("login as %q: got %v; want a refusal", login, err)
			}
		}
		if err := errors.Join(s.Kill(ctx), s.Restart(ctx)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStarvedMariaDBRefusesConnectionsUntilRelease(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	s := startServer(t, MariaDB, Options{Force: KindProcess, Settings: []string{"max_connections=12"}})
	ctx, warm := openMariaDB(t, s)
	warm.SetMaxOpenConns(1)
	if err := warm.PingContext(ctx); err != nil {
		t.Fatal(err)
	}
	release, err := s.Starve(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_, late := openMariaDB(t, s)
	err = late.PingContext(ctx)
	if answer, ok := errors.AsType[*mysql.MySQLError](err); !ok || answer.Number != tooManyConnections {
		t.Errorf("the starved server answered a new client with %v", err)
	}
	if err := warm.PingContext(ctx); err != nil {
		t.Errorf("an open connection stopped working: %v", err)
	}
	checkRelease(t, ctx, s, release)
	if err := late.PingContext(ctx); err != nil {
		t.Errorf("the released server refuses a connection: %v", err)
	}
}

func TestExistingMariaDB(t *testing.T) {
	t.Parallel()
	s := startServer(t, MariaDB, Options{Force: KindProcess})
	ctx, db := openMariaDB(t, s)
	if _, err := db.ExecContext(ctx, "GRANT SELECT ON test.* TO reader@'%' IDENTIFIED BY 'ri@g:h/t'"); err != nil {
		t.Fatal(err)
	}
	expectFastFailure(t, EnvMariaDBDSN, MariaDB, Options{MariaDBDSN: "reader:hunter2@tcp(" + s.Addr + ")/test"})
	existing, err := MariaDB(ctx, Options{MariaDBDSN: "reader:ri@g:h/t@tcp(" + s.Addr + ")/test?parseTime=true"})
	if err != nil {
		t.Fatal(err)
	}
	if existing.Kind != KindDSN || existing.Addr != s.Addr || existing.Kill != nil || strings.Contains(existing.Description, "g:h") {
		t.Errorf("got %v, kind %s", existing, existing.Kind)
	}
	t.Log(existing)
	if err := existing.Close(); err != nil {
		t.Error(err)
	}
	if err := db.PingContext(ctx); err != nil {
		t.Errorf("Close of an existing server stopped it: %v", err)
	}
}
