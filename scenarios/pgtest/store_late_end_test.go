package pgtest_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestPassSaysThatJobKeepsRecordsLonger(t *testing.T) {
	testlevel.Long(t, "it runs tests of stores")
	const stated = 10 * time.Hour
	for hours, want := range map[int]string{10: "", 28: "still refused 25h after its completion"} {
		db := pgtest.Database[*sql.DB](t, `CREATE TABLE seen (id bytea PRIMARY KEY, at timestamptz NOT NULL DEFAULT now())`)
		h := db.Store(func(db *sql.DB) scenarios.Store {
			return scenarios.Marker{TTL: stated,
				Mark: func(ctx context.Context, c scenarios.Call) (bool, error) {
					result, err := db.ExecContext(ctx, `INSERT INTO seen VALUES (sha256($1)) ON CONFLICT DO NOTHING`, []byte(c.Key()))
					if err != nil {
						return false, err
					}
					n, err := result.RowsAffected()
					return n == 1, err
				},
				Prune: func(ctx context.Context, _ time.Time) (int, error) {
					_, err := db.ExecContext(ctx, `DELETE FROM seen WHERE at < now() - make_interval(hours => $1)`, hours)
					return 0, err
				},
			}
		})
		r := testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten), scenarios.Accept(scenarios.CrashBlocksMessage, "it is a marker"))
		lines := fmt.Sprint(r.Observed)
		if r.Verdict != checker.Pass || !strings.Contains(lines, want) || strings.Contains(lines, "still refused") != (want != "") {
			t.Errorf("kept for %d hours: %s, %s", hours, r.Verdict, lines)
		}
	}
}
