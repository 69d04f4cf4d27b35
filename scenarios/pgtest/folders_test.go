package pgtest_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func folderOf(namesAndTexts ...string) fstest.MapFS {
	folder := fstest.MapFS{}
	for i := 0; i < len(namesAndTexts); i += 2 {
		folder[namesAndTexts[i]] = &fstest.MapFile{Data: []byte(namesAndTexts[i+1])}
	}
	return folder
}

// Postgres refuses to alter a table in a transaction that has a deferred check of it pending.
func TestFileWithoutTransactionCommitsEachStatement(t *testing.T) {
	const script = `CREATE TABLE inbox (id int PRIMARY KEY, parent int REFERENCES inbox DEFERRABLE INITIALLY DEFERRED);
INSERT INTO inbox VALUES (1, 1); ALTER TABLE inbox ADD note text;
BEGIN; INSERT INTO inbox VALUES (2, 3); INSERT INTO inbox VALUES (3, 2); COMMIT;`
	for mark, loads := range map[string]bool{"-- +goose NO TRANSACTION": true, "-- atlas:txmode none": true, "-- migrate:up transaction:false": true, "-- migrate:up": false} {
		if _, err := testharness.Prepare(t, pgtest.FromFiles[string](t, folderOf("1.sql", mark+"\n"+script))); (err == nil) != loads {
			t.Errorf("%s: %v", mark, err)
		}
	}
}

func TestSkippedMigrationAccusesNobody(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	const table, key = "CREATE TABLE orders (id text)", "ALTER TABLE orders ADD PRIMARY KEY (id)"
	for name, c := range map[string]struct {
		folder  fstest.MapFS
		verdict checker.Verdict
		named   bool
	}{
		"the key is in a subfolder": {folderOf("V1__a.sql", table, "2026/V2__b.sql", key), checker.Pass, false},
		"the key is in Go":          {folderOf("1_a.sql", table, "2_b.go", ""), checker.Inconclusive, true},
		"something else is in Go":   {folderOf("1_a.sql", table+";"+key, "2_b.go", ""), checker.Inconclusive, true},
		"there is no key":           {folderOf("1_a.sql", table, "embed.go", ""), checker.Violated, false},
	} {
		h := pgtest.FromFiles[*sql.DB](t, c.folder).Watch("orders", "SELECT count(*) FROM orders WHERE id = $1").Handler(func(db *sql.DB) scenarios.Handler {
			return func(ctx context.Context, m scenarios.Message) error {
				_, err := db.ExecContext(ctx, "INSERT INTO orders VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
				return err
			}
		})
		r := testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten))
		told := r.Limit
		for _, lack := range r.Shortfalls {
			told += lack.What
		}
		if r.Verdict != c.verdict || strings.Contains(told, `["2_b.go"], so the schema may not be yours; call your migration tool in pgtest.Migrated`) != c.named {
			t.Errorf("%s: %s, %s", name, r.Verdict, told)
		}
	}
}
