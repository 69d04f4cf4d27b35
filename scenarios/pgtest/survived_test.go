package pgtest_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestPassNamesTheFaultsOfItsScenes(t *testing.T) {
	testlevel.Long(t, "it plays all scenes on a real server")
	t.Parallel()
	db := pgtest.Database[*pgxpool.Pool](t, `CREATE TABLE inbox (id text PRIMARY KEY)`)
	h := db.Handler(func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				result, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
				if err != nil || result.RowsAffected() == 0 {
					return err
				}
				return m.ApplyTx(ctx, tx)
			})
		}
	})
	for scenes, want := range map[string]string{
		".":          "the store fails once lost requests, lost replies, server errors, timeouts, outages",
		"^the reply": "a worker crashes not tried this run did not get to it the store fails partly tried ",
	} {
		r, err := scenarios.Explore(t.Context(), h, testharness.OnlyScenes(scenes))
		if summary := testharness.Unwrapped(report.Summary(&r)); err != nil || !strings.Contains(summary, want) {
			t.Errorf("want %q: %v\n%s\n%s", want, err, summary, r.Explain())
		}
	}
}
