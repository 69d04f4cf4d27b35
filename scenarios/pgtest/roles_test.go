package pgtest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// team is a server with a team's own roles and database.
type team struct {
	*sql.DB
	t          *testing.T
	dsn, admin string // of a superuser, and of a user who may create roles
}

func startTeam(t *testing.T) team {
	s := testservers.StartPrivate(t, backend.Postgres)
	db, err := sql.Open("pgx", s.DSN())
	testharness.Must(t, err)
	t.Cleanup(func() { db.Close() })
	admin := scenarios.Must(url.Parse(s.DSN()))
	admin.User = url.UserPassword("admin", "a")
	team := team{db, t, s.DSN(), admin.String()}
	team.exec(`CREATE ROLE admin LOGIN CREATEDB CREATEROLE PASSWORD 'a'; GRANT CREATE ON DATABASE postgres TO admin;
		CREATE ROLE readers; CREATE ROLE writers; CREATE ROLE shop LOGIN PASSWORD 'real' IN ROLE readers; CREATE ROLE "Büro";
		DO $$BEGIN IF current_setting('server_version_num')::int >= 160000 THEN GRANT readers, writers, shop, "Büro" TO admin WITH ADMIN OPTION; END IF; END$$`)
	team.exec("CREATE DATABASE shop OWNER admin")
	before := team.state()
	t.Cleanup(func() {
		if after := team.state(); after != before {
			t.Errorf("before: %s\nafter:  %s", before, after)
		}
	})
	return team
}

func (s team) exec(statement string) {
	s.t.Helper()
	_, err := s.Exec(statement)
	testharness.Must(s.t, err)
}

func (s team) state() (all string) {
	testharness.Must(s.t, s.QueryRow(`SELECT concat(ARRAY(SELECT (oid, datname, datdba, datacl, datconnlimit) FROM pg_database ORDER BY 1),
		ARRAY(SELECT r FROM pg_authid r ORDER BY oid), ARRAY(SELECT m FROM pg_auth_members m ORDER BY 1), ARRAY(SELECT d FROM pg_shdescription d ORDER BY 1),
		ARRAY(SELECT s FROM pg_db_role_setting s), ARRAY(SELECT t FROM pg_tablespace t))`).Scan(&all))
	return all
}

func (s team) waitFor(condition string) {
	s.t.Helper()
	for start, holds := time.Now(), false; !holds; time.Sleep(10 * time.Millisecond) {
		testharness.Must(s.t, s.QueryRow("SELECT "+condition).Scan(&holds))
		if time.Since(start) > time.Minute {
			s.t.Fatal("never true:", condition)
		}
	}
}

func needTeam(t *testing.T) {
	if !testservers.IsGuest() {
		t.Skip("another test runs this on a server of its own")
	}
}

// send is a migration tool that sends each query as it is, and ignores no error.
func send(mode pgx.QueryExecMode, queries ...string) func(context.Context, string) error {
	return func(ctx context.Context, dsn string) error {
		conn, err := pgx.Connect(ctx, dsn)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		for _, query := range queries {
			if mode == pgx.QueryExecModeSimpleProtocol {
				err = conn.PgConn().Exec(ctx, query).Close()
			} else {
				rows, _ := conn.Query(ctx, query, mode)
				rows.Close()
				err = rows.Err()
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// routes returns the ways in which these statements can reach a server.
func routes(t *testing.T, statements ...string) map[string]scenarios.Database[*sql.DB] {
	script := strings.Join(statements, ";\n")
	return map[string]scenarios.Database[*sql.DB]{
		"file":     pgtest.FromFiles[*sql.DB](t, fstest.MapFS{"1.sql": {Data: []byte(script)}}),
		"query":    pgtest.Migrated[*sql.DB](t, send(pgx.QueryExecModeSimpleProtocol, script)),
		"prepared": pgtest.Migrated[*sql.DB](t, send(pgx.QueryExecModeDescribeExec, statements...)),
	}
}

func do(body string) string { return "DO $$BEGIN " + body + "; END$$" }

func TestChangeOfRealObjectIsRefused(t *testing.T) {
	needTeam(t)
	const password = "ALTER ROLE shop PASSWORD 'hunter2'"
	function := "CREATE FUNCTION f() RETURNS %s LANGUAGE plpgsql AS $$BEGIN " + password + "; RETURN NULL; END$$"
	for i, c := range [][]string{
		{"role shop", "CREATE ROLE app", do("ALTER ROLE app PASSWORD 'x'; " + password)},
		{"shop in the role readers", "REVOKE readers FROM shop"},
		{"role writers", "GRANT writers TO shop"},
		{"comment on the role shop", "COMMENT ON ROLE shop IS 'x'"},
		{"settings of the role shop", do("ALTER ROLE shop SET work_mem = '1MB'")},
		{"role writers", do("DROP ROLE writers")},
		{"role Büro", `ALTER ROLE "Büro" RENAME TO office`},
		{"role ", do("ALTER ROLE CURRENT_USER PASSWORD 'hunter2'")},
		{"database shop", do("REVOKE CONNECT ON DATABASE shop FROM PUBLIC")},
		{"template", do("EXECUTE format('ALTER DATABASE %I IS_TEMPLATE true', current_database())")},
		{"role shop", fmt.Sprintf(function, "int"), "SELECT f()"},
		{"role shop", "BEGIN", "SAVEPOINT a", password, "COMMIT"},
		{"role shop", do(password + "; COMMIT")},
		{"role shop", "CREATE PROCEDURE p() LANGUAGE plpgsql AS $$BEGIN COMMIT; " + password + "; COMMIT; END$$", "CALL p()"},
		{"cannot check it", do("ROLLBACK; " + password)},
		{"role shop", fmt.Sprintf(function, "trigger"), "CREATE TABLE t (n int)",
			"CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION f()", "INSERT INTO t VALUES (1)"},
	} {
		for _, route := range []string{"file", []string{"query", "prepared"}[i%2]} {
			t.Run(route, func(t *testing.T) {
				_, err := testharness.Prepare(t, routes(t, c[1:]...)[route])
				if text := fmt.Sprint(err); !strings.Contains(text, c[0]) || !strings.Contains(text, "leave ") || strings.Contains(text, "hunter2") {
					t.Errorf("%q: got %v, want %s", c[1:], err, c[0])
				}
			})
		}
	}
	_, err := testharness.Prepare(t, pgtest.Migrated[string](t, func(ctx context.Context, dsn string) error {
		_ = send(pgx.QueryExecModeSimpleProtocol, "DROP DATABASE shop")(ctx, dsn)
		return nil
	}))
	if !strings.Contains(fmt.Sprint(err), "DROP DATABASE shop") {
		t.Errorf("a tool that ignores the refusal: %v", err)
	}
}

func TestChangeInsideTestIsApplied(t *testing.T) {
	needTeam(t)
	for _, c := range [][]string{
		{"true", "CREATE ROLE app LOGIN PASSWORD 'a'", "ALTER ROLE app PASSWORD 'b'", "GRANT readers TO app", "GRANT app TO shop", "COMMENT ON ROLE app IS 'ours'",
			"ALTER ROLE shop LOGIN", "CREATE VIEW result AS SELECT pg_has_role('shop', 'app', 'member') AND pg_has_role('app', 'readers', 'member')"},
		{"1,2", "CREATE TABLE t (id serial)", "CREATE PROCEDURE p() LANGUAGE plpgsql AS $$BEGIN INSERT INTO t DEFAULT VALUES; COMMIT; END$$", "CALL p()",
			do("CALL p(); COMMIT; CREATE ROLE batch"), "CREATE INDEX CONCURRENTLY ON t (id)", "VACUUM t",
			"CREATE VIEW result AS SELECT string_agg(id::text, ',') FROM t, pg_proc WHERE proname = 'p' AND prosrc LIKE '%; COMMIT;%'"},
		{"tenant 7 s", "BEGIN", "CREATE SCHEMA s", "SET LOCAL search_path = s", "SET LOCAL app.id = 7", "CREATE ROLE tenant ROLE CURRENT_USER",
			"GRANT ALL ON SCHEMA s, public TO tenant", "SET LOCAL ROLE tenant", "ALTER ROLE tenant SET work_mem = '1MB'",
			"CREATE TABLE public.result AS SELECT concat_ws(' ', current_user, current_setting('app.id'), current_schema)", "COMMIT"},
		{"1", "BEGIN", "CREATE TEMP TABLE t ON COMMIT DROP AS SELECT 1", "CREATE ROLE temp", "CREATE TABLE result AS TABLE t", "COMMIT"},
	} {
		for route, d := range routes(t, c[1:]...) {
			t.Run(route, func(t *testing.T) { testharness.NewSQLData(t, d).Want("TABLE result", c[0]) })
		}
	}
}

func TestRollbackUndoesRole(t *testing.T) {
	needTeam(t)
	for route, d := range routes(t, "BEGIN", "CREATE ROLE undone", "ROLLBACK") {
		if route != "prepared" {
			t.Run(route, func(t *testing.T) { testharness.NewSQLData(t, d).Want("SELECT to_regrole('undone') IS NULL", "true") })
			continue
		}
		t.Run(route, func(t *testing.T) { // the kit cannot see this ROLLBACK coming
			if _, err := testharness.Prepare(t, d); !strings.Contains(fmt.Sprint(err), "rolled back") {
				t.Error(err)
			}
		})
	}
}

func TestRealRolesStayAsTheyWere(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	s := startTeam(t)
	for _, dsn := range []string{s.dsn, s.admin} {
		testservers.RunAsGuest(t, backend.EnvPostgresDSN, dsn, "TestChangeOfRealObjectIsRefused", "TestChangeInsideTestIsApplied", "TestRollbackUndoesRole")
	}
}

// TestMigrationsWaitAtGate creates a shared role, and keeps its transaction open until the role "gate" exists.
func TestMigrationsWaitAtGate(t *testing.T) {
	route := os.Getenv("TEST_ROUTE")
	if route == "" {
		t.Skip("other tests run this on a server of their own")
	}
	all := routes(t, "BEGIN", do("IF to_regrole('app') IS NULL THEN CREATE ROLE app; END IF; ALTER ROLE app LOGIN PASSWORD 'dev'"), "CREATE ROLE worker",
		do("WHILE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'gate') LOOP PERFORM pg_sleep(0.01); END LOOP"), "COMMIT")
	testharness.NewSQLData(t, all[route]).Want("SELECT count(*) FROM pg_roles WHERE rolname IN ('app', 'worker')", "2")
}

// startAtGate runs TestMigrationsWaitAtGate in a new process.
func (s team) startAtGate(route string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), os.Args[0], "-test.run=^TestMigrationsWaitAtGate$")
	cmd.Env = append(os.Environ(), "TEST_ROUTE="+route, backend.EnvBackend+"=dsn", backend.EnvPostgresDSN+"="+s.dsn)
	cmd.Stdout = &strings.Builder{}
	testharness.Must(s.t, cmd.Start())
	return cmd
}

const atGate = "(SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO%gate%' AND state = 'active') = "

func TestMigrationsDoNotWaitForEachOther(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	s := startTeam(t)
	all := []*exec.Cmd{s.startAtGate("file"), s.startAtGate("file"), s.startAtGate("query"), s.startAtGate("prepared")}
	s.waitFor(atGate + "4")
	s.exec("CREATE ROLE gate")
	for _, cmd := range all {
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v\n%s", err, cmd.Stdout)
		}
	}
	s.exec("DROP ROLE gate") // fails if a test took it for its own
}

func TestNextRunRemovesRolesOfKilledRun(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	s := startTeam(t)
	interrupted, killed := s.startAtGate("file"), s.startAtGate("query")
	s.waitFor(atGate + "2")
	testharness.Must(t, errors.Join(interrupted.Process.Signal(os.Interrupt), killed.Process.Kill()))
	if interrupted.Wait() == nil || killed.Wait() == nil {
		t.Fatal("a run ended by itself")
	}
	s.exec("ALTER ROLE worker NOLOGIN; CREATE ROLE gate")
	next := s.startAtGate("prepared")
	if err := next.Wait(); err != nil {
		t.Errorf("%v\n%s", err, next.Stdout)
	}
	s.exec("DROP ROLE gate")
}

func TestManyRoleChanges(t *testing.T) {
	needTeam(t)
	statements := []string{"BEGIN ISOLATION LEVEL REPEATABLE READ", "CREATE TEMP TABLE pin ()", "CREATE ROLE app"}
	for range 15 {
		statements = append(statements, do("ALTER ROLE app PASSWORD 'a'"))
	}
	dataOf(t, strings.Join(statements, ";")+"; COMMIT;"+strings.Join(statements[3:], ";"))
}

func TestOtherClientMayChangeRoles(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	s := startTeam(t)
	held := scenarios.Must(s.Begin())
	defer held.Rollback()
	scenarios.Must(held.Exec("ALTER ROLE readers LOGIN"))
	ctx, stop := context.WithCancel(t.Context())
	var other sync.WaitGroup
	other.Go(func() {
		for ctx.Err() == nil {
			for _, statement := range []string{"CREATE ROLE new", "ALTER ROLE writers LOGIN", "GRANT writers TO shop", "ALTER ROLE writers NOLOGIN", "REVOKE writers FROM shop", "DROP ROLE new"} {
				if _, err := s.Exec(statement); err != nil {
					t.Error(err)
				}
			}
		}
	})
	for _, dsn := range []string{s.dsn, s.admin} {
		testservers.RunAsGuest(t, backend.EnvPostgresDSN, dsn, "TestManyRoleChanges")
	}
	stop()
	other.Wait()
}

func TestPrivateServerAllowsChangesAndForgetsThem(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	if os.Getenv(backend.EnvPostgresDSN) != "" {
		t.Skip("this needs a private server")
	}
	const state = "SELECT concat(rolconnlimit, ' ', pg_has_role('pg_monitor', 'pg_signal_backend', 'member')) FROM pg_roles WHERE rolname = current_user"
	t.Run("changes", func(t *testing.T) {
		d := dataOf(t, `ALTER ROLE postgres CONNECTION LIMIT 50; GRANT pg_signal_backend TO pg_monitor; ALTER TABLESPACE pg_default SET (seq_page_cost = 2);
			CREATE ROLE old; CREATE ROLE new LOGIN; CREATE TABLE database (n int); GRANT SELECT ON database TO old;
			REASSIGN OWNED BY old TO new; DROP OWNED BY old; DROP ROLE old; ALTER ROLE new RENAME TO old; DROP ROLE postgres;
			DO $$BEGIN INSERT INTO database VALUES (1); ROLLBACK; INSERT INTO database VALUES (2); COMMIT; END$$`)
		d.Want(state, "50 t")
		d.Want("SELECT sum(n) FROM database, pg_roles WHERE rolname = 'old' AND rolcanlogin", "2")
	})
	t.Run("the next test", func(t *testing.T) {
		if _, err := testharness.Prepare(t, pgtest.Database[string](t, "ALTER ROLE postgres PASSWORD 'x'")); !strings.Contains(fmt.Sprint(err), "login of the role postgres") {
			t.Errorf("a schema that locks the kit out: %v", err)
		}
		dataOf(t, schema).Want(state, "-1 f")
	})
}

func TestToolWorksThroughProxy(t *testing.T) {
	d := testharness.NewSQLData(t, pgtest.Migrated[*sql.DB](t, func(ctx context.Context, dsn string) error {
		conn := scenarios.Must(pgx.Connect(ctx, dsn))
		defer conn.Close(ctx)
		_, err := conn.Exec(ctx, "SELECT 'ü'; CREATE TABLE lost (); SELECT x")
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Position != 42 {
			t.Errorf("the error lost its position: %#v", err)
		}
		var batch pgx.Batch
		batch.Queue("INSERT INTO inbox VALUES ($1)", "rolled back")
		batch.Queue("INSERT INTO inbox VALUES ($1)", "a")
		scenarios.Must(conn.PgConn().CopyFrom(ctx, strings.NewReader("0\n"), schema+"; COPY inbox FROM STDIN (FREEZE)"))
		scenarios.Must(conn.CopyFrom(ctx, pgx.Identifier{"inbox"}, []string{"id"}, pgx.CopyFromRows([][]any{{"a"}, {"b"}})))
		if conn.SendBatch(ctx, &batch).Close() == nil {
			t.Error("the batch has a duplicate, but no error")
		}
		return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.Serializable}, func(tx pgx.Tx) error {
			_ = pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return tx.QueryRow(ctx, "SELECT 1 / $1", 0).Scan(nil) })
			var last string
			testharness.Must(t, tx.QueryRow(ctx, "SELECT max(id) || $1 FROM inbox", "c").Scan(&last))
			_, err := tx.Exec(ctx, "INSERT INTO inbox VALUES ($1)", last)
			return err
		})
	}))
	d.Want("SELECT concat(string_agg(id, ',' ORDER BY id), to_regclass('lost')) FROM inbox", "0,a,b,bc")
}
