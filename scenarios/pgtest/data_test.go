package pgtest_test

import (
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func dataOf(t testing.TB, schema string) testharness.SQLData {
	t.Helper()
	return testharness.NewSQLData(t, pgtest.Database[*sql.DB](t, schema))
}

const claims = `
CREATE TABLE claims (event timestamptz PRIMARY KEY, until timestamptz, touched timestamp, born timestamptz, s int, ms bigint, ns bigint,
	user_id bigint, amount int, CHECK (until > touched));
INSERT INTO claims SELECT at, at + '300 s', at, '1990-01-01Z', s, s * 1e3, s * 1e9, s, 7
	FROM date_trunc('second', now()) at, LATERAL (SELECT extract(epoch FROM at) s) e;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.touched = now(); RETURN NEW; END$$;
CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON claims FOR EACH ROW EXECUTE FUNCTION touch();`

func TestAgeMovesOnlyRecentTimes(t *testing.T) {
	d := dataOf(t, claims)
	d.AgeInSteps()
	d.Want(`SELECT concat_ws(' ', extract(epoch FROM event - until)::int, extract(epoch FROM event - touched)::int,
		user_id - s, user_id - ms / 1000, user_id - ns / 1000000000, born = '1990-01-01Z', amount) FROM claims`,
		"4194003 4194303 4194303 4194303 4194303 t 7")
}

const shop = `
CREATE SCHEMA "My Shop";
CREATE TABLE "My Shop"."order" (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, gone int, r text, doc json, raw bytea, tags text[],
	twice int GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE "My Shop"."order" DROP gone;
CREATE TABLE line (parent int REFERENCES "My Shop"."order" ON DELETE RESTRICT, at timestamptz) PARTITION BY RANGE (at);
CREATE TABLE line_today PARTITION OF line FOR VALUES FROM (now() - interval '1 day') TO (MAXVALUE);
INSERT INTO "My Shop"."order" (r, doc, raw, tags) VALUES ('it''s "Müller", \', 'null', '\x00ff', '{a,NULL}'), ('', NULL, NULL, NULL);
INSERT INTO line VALUES (1, now());`

func TestRestoreBringsBackEveryTable(t *testing.T) {
	d := dataOf(t, claims+shop)
	d.AgeInSteps()
	d.CheckRestore(`SELECT concat(ARRAY(SELECT o FROM "My Shop"."order" o), ARRAY(SELECT l FROM line l), ARRAY(SELECT c FROM claims c))`,
		`DELETE FROM claims`, `UPDATE "My Shop"."order" SET r = 'x'`, `INSERT INTO line VALUES (2, now())`)
}

func TestBlockersSeeLockWaits(t *testing.T) {
	d := dataOf(t, schema)
	d.CheckBlockers("SELECT pg_backend_pid()", "INSERT INTO inbox VALUES ('a')", "ROLLBACK")
	d.CheckBlockers("SELECT pg_backend_pid()", "SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)")
	d.Want("SHOW deadlock_timeout", "1ms")
}

func TestQueriesOnlyRead(t *testing.T) { dataOf(t, schema).CheckReads() }

func TestDataSurvivesServerCrash(t *testing.T) { dataOf(t, schema).CheckCrash() }
