package mariadbtest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

// routes returns the ways in which a script can reach a server.
func routes(t *testing.T, script string) map[string]scenarios.Database[*sql.DB] {
	return map[string]scenarios.Database[*sql.DB]{
		"file": mariadbtest.FromFiles[*sql.DB](t, fstest.MapFS{"1.sql": {Data: []byte(script)}}),
		"tool": mariadbtest.Migrated[*sql.DB](t, func(ctx context.Context, dsn string) error {
			db := scenarios.Must(sql.Open("mysql", dsn))
			defer db.Close()
			_, err := db.ExecContext(ctx, script)
			return err
		}),
	}
}

func TestSchemaMayScheduleAJob(t *testing.T) {
	for route, database := range routes(t, schema+`; CREATE EVENT prune ON SCHEDULE EVERY 1 DAY DO DELETE FROM inbox`) {
		if _, err := testharness.Prepare(t, database); err != nil {
			t.Errorf("%s: %v", route, err)
		}
	}
}

func TestTriggersFire(t *testing.T) {
	mysql.RegisterReaderHandler("ids", func() io.Reader { return strings.NewReader("x\n") })
	for route, database := range routes(t, schema+`; SELECT 1, NULL UNION SELECT '', 2; LOAD DATA LOCAL INFILE 'Reader::ids' INTO TABLE inbox;
		CREATE PROCEDURE p() BEGIN SELECT 1; SELECT 2; END; CALL p();
		CREATE FUNCTION twice(s text) RETURNS text DETERMINISTIC BEGIN SET s = concat(s, s); RETURN s; END;
		CREATE TRIGGER old BEFORE INSERT ON inbox FOR EACH ROW SET NEW.id = 'old'; DROP TRIGGER old;
		CREATE TRIGGER doubles BEFORE INSERT ON inbox FOR EACH ROW BEGIN SET NEW.id = twice(NEW.id); END;
		INSERT INTO inbox VALUES (';')`) {
		t.Run(route, func(t *testing.T) {
			d := testharness.NewSQLData(t, database)
			d.CheckRestore("SELECT group_concat(id ORDER BY id) FROM inbox", "INSERT INTO inbox VALUES ('a')")
			d.Exec("INSERT INTO inbox VALUES ('a')")
			d.Want("SELECT group_concat(id ORDER BY id) FROM inbox", ";;,aa,x")
		})
	}
}

func TestTriggersStayInsideBoundary(t *testing.T) {
	needShop(t)
	const trigger = schema + "; CREATE DEFINER = root@'127.0.0.1' TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW "
	for _, script := range []string{
		trigger + "DO 1; SET GLOBAL max_connections = 99",
		trigger + "SET GLOBAL max_connections = 99; INSERT INTO inbox VALUES ('a')",
		trigger + "DELETE FROM shop.inbox; INSERT INTO inbox VALUES ('a')",
		"CREATE TRIGGER shop.t BEFORE INSERT ON shop.inbox FOR EACH ROW DO 1",
		"DROP TRIGGER shop.doubles",
		"CREATE FUNCTION shop.f() RETURNS int DETERMINISTIC RETURN 1",
	} {
		for route, d := range routes(t, script) {
			if _, err := testharness.Prepare(t, d); !strings.Contains(fmt.Sprint(err), "denied") {
				t.Errorf("%s %s: %v", route, script, err)
			}
		}
	}
}

func TestServerWithBinaryLog(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or starts more servers")
	s, db := startShop(t, "log_bin=log", "server_id=1")
	state := func() (all string) {
		testharness.Must(t, db.QueryRow(`SELECT concat_ws(' ', @@max_connections, @@log_bin_trust_function_creators, (SELECT count(*) FROM shop.inbox),
			(SELECT group_concat(user) FROM mysql.global_priv), (SELECT count(*) FROM mysql.roles_mapping), (SELECT group_concat(name) FROM mysql.proc),
			(SELECT group_concat(trigger_name) FROM information_schema.triggers))`).Scan(&all))
		return all
	}
	before := state()
	const killed = "effectonce_aaaaaaaaaaaa_"
	scenarios.Must(db.Exec("CREATE TABLE test." + killed + "marker_a (n int); CREATE ROLE " + killed + "role"))
	testservers.RunAsGuest(t, backend.EnvMariaDBDSN, s.DSN(), "TestTriggersFire", "TestTriggersStayInsideBoundary", "TestServerEnforcesBoundary")
	if after := state(); after != before {
		t.Errorf("before: %s\nafter:  %s", before, after)
	}
}

func needPrivate(t *testing.T) {
	if os.Getenv(backend.EnvMariaDBDSN) != "" {
		t.Skip("this needs a private server")
	}
}

func TestPrivateServerAllowsNamedDatabases(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	needPrivate(t)
	const audit = "; CREATE DATABASE audit; CREATE TABLE audit.log (id text); CREATE TRIGGER logs AFTER INSERT ON Shop.inbox FOR EACH ROW INSERT INTO audit.log VALUES (NEW.id)"
	for _, c := range [][2]string{
		{"CREATE DATABASE Shop; USE Shop; " + schema + audit, "inbox"},
		{"CREATE DATABASE Shop; USE Shop; " + schema + audit + "; USE audit", "Shop.inbox"},
		{"CREATE DATABASE Shop; CREATE TABLE Shop.inbox (id text)" + strings.Replace(audit, "TRIGGER ", "TRIGGER Shop.", 1), "Shop.inbox"},
	} {
		t.Run(c[1], func(t *testing.T) {
			d := dataOf(t, c[0]+"; INSERT INTO Shop.inbox VALUES ('a')")
			d.CheckRestore("SELECT group_concat(i.id, l.id) FROM Shop.inbox i, audit.log l", "INSERT INTO "+c[1]+" VALUES ('b')")
			if sums, err := d.Data[0].Checksums(t.Context(), d.Namespace); err != nil || len(sums) != 2 || sums[c[1]] == "" {
				t.Errorf("checksums: %v, %v", sums, err)
			}
		})
	}
}

func TestNamespacesDoNotShareNamedDatabase(t *testing.T) {
	needPrivate(t)
	first := dataOf(t, "CREATE DATABASE shop; USE shop; "+schema)
	second := testharness.NewSQLData(t, first.Database)
	first.Exec("INSERT INTO shop.inbox VALUES ('a')")
	second.Want("SELECT count(*) FROM inbox", "0")
	if _, err := second.DB.Exec("DELETE FROM shop.inbox"); err == nil {
		t.Error("the second namespace reaches the data of the first")
	}
}

func TestPrivateServerAllowsChangesAndForgetsThem(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	needPrivate(t)
	const state = "SELECT concat(@@max_allowed_packet = 1048576, (SELECT count(*) FROM mysql.global_priv WHERE user = 'app'))"
	t.Run("a setting", func(t *testing.T) {
		d := dataOf(t, "SET GLOBAL max_allowed_packet = 1048576")
		d.Want(state, "10")
		if err := d.Server.Kill(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("a crash that would undo the setting: %v", err)
		}
	})
	t.Run("an account", func(t *testing.T) {
		dataOf(t, "CREATE USER app; GRANT ALL ON *.* TO app, missing; ALTER USER root@'127.0.0.1' IDENTIFIED BY 'x'; DROP DATABASE mysql").Want(state, "01")
	})
	var unchanged string
	t.Run("the next test", func(t *testing.T) {
		d := dataOf(t, schema)
		d.Want(state, "00")
		unchanged = d.Upstreams[0]
		testharness.Must(t, errors.Join(d.Server.Kill(t.Context()), d.Server.Restart(t.Context())))
	})
	if next := dataOf(t, schema).Upstreams[0]; next != unchanged {
		t.Errorf("the server at %s has only crashed, but the next test gets %s", unchanged, next)
	}
}
