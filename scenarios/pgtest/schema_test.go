package pgtest_test

import (
	"database/sql"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestSchemaFilesAsTeamsHaveThem(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	for _, name := range []string{"bom", "concurrently", "goose", "pg_dump", "role", "role"} {
		text, err := os.ReadFile("testdata/schema-" + name + ".sql")
		testharness.Must(t, err)
		folder := fstest.MapFS{"db/9.sql": {Data: text}, "db/10.sql": {Data: []byte("INSERT INTO inbox VALUES ('a')")}}
		testharness.NewSQLData(t, pgtest.FromFiles[*sql.DB](t, folder)).Want("SELECT id FROM inbox", "a")
	}
}

func TestDumpOfWholeDatabaseStaysInside(t *testing.T) {
	d := dataOf(t, `DROP DATABASE shop; CREATE DATABASE shop; ALTER DATABASE shop OWNER TO "Shop Owner";
ALTER DATABASE shop SET work_mem = '5MB'; ALTER ROLE CURRENT_USER SET lock_timeout = '7s'; DROP ROLE IF EXISTS clerk;
\connect shop
CREATE TYPE state AS ENUM ('new'); SET LOCAL app.first = 'done'; ALTER TYPE state ADD VALUE 'done';
CREATE TABLE inbox (id text, state state DEFAULT 'done'); SELECT current_setting('app.first')::state;
COPY inbox (id) FROM stdin;
it's;
\.
LOCK inbox; GRANT SELECT ON inbox TO clerk, auditor;`)
	d.Want("SELECT concat(id, state, current_setting('work_mem'), current_setting('lock_timeout')) FROM inbox", "it's;done5MB7s")
}

func TestEffectIsWrittenUnderSharedRole(t *testing.T) {
	d := dataOf(t, "CREATE ROLE tenant")
	t.Run("a second test ends first", func(t *testing.T) { testharness.Connect(t, d.Database) })
	d.Exec("BEGIN; SET LOCAL ROLE tenant; " + d.EffectStatement(d.Namespace, "m", "e") + "; COMMIT")
	if effects, err := d.Effects(t.Context(), d.Namespace); err != nil || len(effects) != 1 {
		t.Errorf("effects: %v, %v", effects, err)
	}
}

func TestSchemaErrorNamesFileAndLine(t *testing.T) {
	if !testservers.IsGuest() {
		t.Skip("TestExistingServerIsLeftAsItWas runs this on a server of its own")
	}
	for text, want := range map[string]string{
		"CREATE ROLE half; COMMIT;\nCREATE TABLE ü (\nid txet)": `1.sql:3: ERROR: type "txet"`,
		"\n\\i other.sql":                     "1.sql:2: only psql",
		"ALTER SYSTEM SET work_mem = '5MB'":   "1.sql:1: the statement reaches beyond",
		"ALTER ROLE clerk PASSWORD 'hunter2'": "existed before",
	} {
		_, err := testharness.Prepare(t, pgtest.FromFiles[string](t, fstest.MapFS{"1.sql": {Data: []byte(text)}}))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestRestoreKeepsForeignKeys(t *testing.T) {
	dataOf(t, shop).CheckRestore("SELECT count(*) FROM line", "INSERT INTO line VALUES (2, now())")
}

func TestExistingServerIsLeftAsItWas(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	s := testservers.StartPrivate(t, backend.Postgres)
	db, err := sql.Open("pgx", s.DSN())
	testharness.Must(t, err)
	defer db.Close()
	for _, statement := range []string{"CREATE DATABASE shop", "CREATE ROLE clerk LOGIN CREATEDB PASSWORD 'a b'"} {
		_, err := db.Exec(statement)
		testharness.Must(t, err)
	}
	state := func() (all string) {
		testharness.Must(t, db.QueryRow(`SELECT concat(ARRAY(SELECT (oid, datname, datdba, datacl) FROM pg_database), ARRAY(SELECT r FROM pg_authid r),
			ARRAY(SELECT nspname FROM pg_namespace), ARRAY(SELECT s FROM pg_db_role_setting s))`).Scan(&all))
		return all
	}
	before := state()
	testservers.RunAsGuest(t, backend.EnvPostgresDSN, ` "`+s.DSN()+"&pool_max_conns=3\"\r\n",
		"TestDumpOfWholeDatabaseStaysInside", "TestEffectIsWrittenUnderSharedRole", "TestSchemaErrorNamesFileAndLine")
	testservers.RunAsGuest(t, backend.EnvPostgresDSN, "user = clerk password='a b' dbname=postgres host="+strings.Replace(s.Addr, ":", " port=", 1),
		"TestRestoreKeepsForeignKeys", "TestQueriesOnlyRead", "TestStoreThatCommitsEffects")
	if after := state(); after != before {
		t.Errorf("before: %s\nafter:  %s", before, after)
	}
}
