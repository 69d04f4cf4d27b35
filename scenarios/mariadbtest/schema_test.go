package mariadbtest_test

import (
	"database/sql"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

func wantRefused(t *testing.T, want string, schemas ...string) {
	t.Helper()
	for _, schema := range schemas {
		if _, err := testharness.Prepare(t, mariadbtest.Database[string](t, schema)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", schema, err, want)
		}
	}
}

func TestSchemaErrorNamesLine(t *testing.T) {
	wantRefused(t, "schema:3: Error 1064", "DO 1;\nCREATE TABLE a (\nid int,,\nb int)", "CREATE PROCEDURE p() BEGIN\nDO 1;\nSELEC 1;\nEND")
}

// startShop starts a server with a team's own database.
func startShop(t *testing.T, settings ...string) (*backend.Server, *sql.DB) {
	s := testservers.StartPrivate(t, backend.MariaDB, settings...)
	db, err := sql.Open("mysql", s.DSN()+"?multiStatements=true")
	testharness.Must(t, err)
	t.Cleanup(func() { db.Close() })
	_, err = db.Exec(`CREATE DATABASE shop COLLATE utf8mb4_bin; USE shop; CREATE TABLE inbox (id text); INSERT INTO inbox VALUES ('it''s;');
		CREATE VIEW ids AS SELECT id FROM inbox;
		CREATE FUNCTION twice(s text) RETURNS text DETERMINISTIC BEGIN SET s = concat(s, s); RETURN s; END;
		CREATE TRIGGER doubles BEFORE INSERT ON inbox FOR EACH ROW BEGIN SET NEW.id = twice(NEW.id); END;
		CREATE USER clerk IDENTIFIED BY 'a b'; GRANT CREATE, DROP, ALTER, SELECT, INSERT, UPDATE, DELETE ON *.* TO clerk`)
	testharness.Must(t, err)
	return s, db
}

func TestRealDumpIsApplied(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	if _, err := exec.LookPath("mariadb-dump"); err != nil {
		t.Skip("install the Debian package mariadb-client; then add -count=1")
	}
	s, _ := startShop(t)
	config, err := mysql.ParseDSN(s.DSN())
	testharness.Must(t, err)
	host, port, _ := net.SplitHostPort(s.Addr)
	cmd := exec.Command("mariadb-dump", "--no-defaults", "-h", host, "-P", port, "-u", config.User, "--routines", "--add-drop-database", "--databases", "shop")
	cmd.Env = append(os.Environ(), "MYSQL_PWD="+config.Passwd)
	dump, err := cmd.Output()
	testharness.Must(t, err)
	d := dataOf(t, string(dump))
	d.CheckRestore("SELECT group_concat(id) FROM ids", "INSERT INTO inbox VALUES ('a')")
	d.Exec("INSERT INTO inbox VALUES ('a')")
	d.Want("SELECT concat(group_concat(id ORDER BY id), @@collation_database) FROM ids", "aa,it's;utf8mb4_bin")
}

func needShop(t *testing.T) {
	if !testservers.IsGuest() {
		t.Skip("TestExistingServerIsLeftAsItWas runs this on a server of its own")
	}
}

func TestServerEnforcesBoundary(t *testing.T) {
	needShop(t)
	d := testharness.NewSQLData(t, mariadbtest.FromFiles[*sql.DB](t, os.DirFS("testdata")))
	d.Want("SELECT count(*) FROM inbox", "0")
	if _, err := d.DB.Exec("DELETE FROM shop.inbox"); err == nil {
		t.Error("the handler reaches another database")
	}
	dataOf(t, "DROP USER clerk; CREATE ROLE app; GRANT ALL ON shop.* TO app")
	wantRefused(t, "rights end at", "DROP TABLE shop.inbox", "EXECUTE IMMEDIATE concat('DROP TABLE sh', 'op.inbox')", "SET GLOBAL max_connections = 99")
}

func TestForeignNameIsRefusedWithoutBoundary(t *testing.T) {
	needShop(t)
	wantRefused(t, "Nothing was run", "use shop; DROP TABLE inbox", "DROP TABLE `shop` /**/ . inbox", "/*!40000 DROP DATABASE shop*/",
		"SET @s = 'DROP TABLE shop.inbox'; EXECUTE IMMEDIATE @s")
	dataOf(t, schema+"; -- USE shop\nINSERT INTO inbox VALUES ('shop.inbox')").Want("SELECT id FROM inbox", "shop.inbox")
}

func TestExistingServerIsLeftAsItWas(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or starts more servers")
	s, db := startShop(t)
	state := func() (all string) {
		testharness.Must(t, db.QueryRow(`SELECT group_concat(id ORDER BY id) FROM (SELECT CAST(id AS BINARY) id FROM shop.inbox
			UNION SELECT user FROM mysql.global_priv UNION SELECT schema_name FROM information_schema.schemata
			UNION SELECT table_name FROM information_schema.tables WHERE table_schema IN ('shop', 'test')) names`).Scan(&all))
		return all
	}
	before := state()
	testservers.RunAsGuest(t, backend.EnvMariaDBDSN, "'"+s.DSN()+"' ", "TestServerEnforcesBoundary", "TestStoreNeedsBinaryKeys")
	testservers.RunAsGuest(t, backend.EnvMariaDBDSN, "clerk:a b@tcp("+s.Addr+")/shop", "TestForeignNameIsRefusedWithoutBoundary")
	if after := state(); after != before {
		t.Errorf("before: %s\nafter:  %s", before, after)
	}
}
