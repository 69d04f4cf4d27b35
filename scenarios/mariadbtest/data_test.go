package mariadbtest_test

import (
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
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

func untouched(tables int) (schema string) {
	for n := range tables {
		schema += fmt.Sprintf("CREATE TABLE other_%d AS SELECT seq AS id, now() AS created_at FROM seq_1_to_100;", n)
	}
	return schema
}

const coupons = `
CREATE TABLE inbox (id varchar(9), at datetime DEFAULT now());
CREATE TABLE coupons (code int PRIMARY KEY, ends datetime); INSERT INTO coupons SELECT seq, now() + INTERVAL 1 HOUR FROM seq_1_to_5;
CREATE TABLE uses (code int, FOREIGN KEY (code) REFERENCES coupons (code) ON DELETE CASCADE); INSERT INTO uses VALUES (1);
CREATE TABLE audit (n int); CREATE TRIGGER audited AFTER INSERT ON inbox FOR EACH ROW INSERT INTO audit VALUES (1);`

func TestShortcutRestoresAndAgesWhatIsWrittenOrRead(t *testing.T) {
	const state = `SELECT concat_ws(' ', (SELECT count(*) FROM inbox WHERE at < now() - INTERVAL 1 HOUR), (SELECT count(*) FROM audit), (SELECT count(*) FROM uses),
		(SELECT count(*) FROM other_0 WHERE created_at < now() - INTERVAL 1 HOUR), (SELECT count(*) FROM other_1 WHERE created_at < now() - INTERVAL 1 HOUR),
		(SELECT count(*) FROM viewed WHERE at < now() - INTERVAL 1 HOUR))`
	d := dataOf(t, coupons+untouched(10)+"CREATE VIEW viewed AS SELECT created_at AS at FROM other_2")
	restore, err := d.Data[0].Save(t.Context(), d.Namespace)
	testharness.Must(t, err)
	reads := new(ageing.Shortcut)
	reads.Add("SELECT created_at FROM other_0")
	quick := ageing.WithShortcut(t.Context(), reads)
	want := "1 1 0 100 0 100"
	if d.Server.Kill == nil { // the kit leaves the settings of such a server alone
		want = "1 1 0 100 100 100"
	}
	testharness.Must(t, restore(quick))
	for range 2 {
		d.Exec("INSERT INTO inbox (id) VALUES ('a')")
		d.Exec("DELETE FROM coupons WHERE code = 1")
		testharness.Must(t, d.Data[0].Age(quick, d.Namespace, 2*time.Hour))
		d.Want(state, want)
		testharness.Must(t, restore(quick))
		d.Want(state, "0 0 1 0 0 0")
	}
}

// BenchmarkSchedule measures what a schedule pays for its data: two writes, an ageing and a restore.
func BenchmarkSchedule(b *testing.B) {
	for _, tables := range []int{30, 300} {
		b.Run(fmt.Sprint(tables, " untouched tables"), func(b *testing.B) {
			d, ctx := dataOf(b, coupons+untouched(tables)), ageing.WithShortcut(b.Context(), new(ageing.Shortcut))
			restore, err := d.Data[0].Save(ctx, d.Namespace)
			testharness.Must(b, errors.Join(err, restore(ctx)))
			for b.Loop() {
				d.Exec("INSERT INTO inbox (id) VALUES ('a')")
				d.Exec("UPDATE coupons SET ends = NULL WHERE code = 2")
				testharness.Must(b, errors.Join(d.Data[0].Age(ctx, d.Namespace, time.Second), restore(ctx)))
			}
		})
	}
}
