package mariadbtest_test

import (
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

func dataOf(t testing.TB, schema string) testharness.SQLData {
	t.Helper()
	return testharness.NewSQLData(t, mariadbtest.Database[*sql.DB](t, schema))
}

const claims = `
CREATE TABLE claims (event datetime PRIMARY KEY, deadline datetime(6), touched timestamp DEFAULT now() ON UPDATE now(), born datetime,
	s int, ms bigint unsigned, user_id bigint, updates int);
INSERT INTO claims VALUES (now(), now() + INTERVAL 300 SECOND, now(), '1990-01-01', unix_timestamp(), unix_timestamp() * 1000, unix_timestamp(), 0);
CREATE TRIGGER counts BEFORE UPDATE ON claims FOR EACH ROW BEGIN SET NEW.updates = NEW.updates + length('it''s'); END;
CREATE TRIGGER doubles BEFORE UPDATE ON claims FOR EACH ROW PRECEDES counts SET NEW.updates = NEW.updates * 2;`

func TestAgeMovesOnlyRecentTimes(t *testing.T) {
	d := dataOf(t, claims)
	d.AgeInSteps()
	d.Want(`SELECT concat_ws(' ', timestampdiff(SECOND, deadline, event), timestampdiff(SECOND, touched, event),
		user_id - s, user_id - ms DIV 1000, date(born), updates) FROM claims`, "4194003 4194303 4194303 4194303 1990-01-01 0")
	d.Exec("UPDATE claims SET s = 0")
	d.Want("SELECT updates FROM claims", "4") // a worker still fires the triggers, in their order
}

func TestRestoreBringsBackEveryTable(t *testing.T) {
	d := dataOf(t, claims+`
CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, name text CHARSET latin1, doc json, raw blob, flags bit(9), f float, e enum('a', 'b'),
	size int AS (length(name)) STORED);
CREATE TABLE items (parent int, FOREIGN KEY (parent) REFERENCES orders (id));
CREATE VIEW names AS SELECT name FROM orders;
INSERT INTO orders VALUES (1, 'it''s Müller \\', '{"a": 1}', x'00ff', 257, 1.2345678, 'b', DEFAULT), (2, '', NULL, '', NULL, NULL, NULL, DEFAULT);
INSERT INTO items VALUES (1);`)
	d.CheckRestore(`SELECT group_concat(concat_ws('|', id, name, doc, hex(raw), flags + 0, f + 0e0, e, size, parent, deadline, touched) ORDER BY id)
		FROM orders, items, claims`, "DELETE FROM claims", "UPDATE orders SET name = 'x'", "INSERT INTO items VALUES (2)")
}

func TestBlockersSeeLockWaits(t *testing.T) {
	d := dataOf(t, schema)
	d.CheckBlockers("SELECT connection_id()", "INSERT INTO inbox VALUES ('a')", "ROLLBACK")
	d.CheckBlockers("SELECT connection_id()", "DO get_lock(database(), 60)", "DO release_lock(database())")
	d.CheckBlockers("SELECT connection_id()", "LOCK TABLES inbox WRITE", "UNLOCK TABLES")
}

func TestQueriesOnlyRead(t *testing.T) { dataOf(t, schema).CheckReads() }

func TestDataSurvivesServerCrash(t *testing.T) { dataOf(t, schema).CheckCrash() }

func BenchmarkData(b *testing.B) { dataOf(b, claims).Benchmark(b) }
