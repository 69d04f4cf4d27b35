package pgtest_test

import (
	"cmp"
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// Each inbox commits after its handler has failed. That works only because the failure leaves the transaction usable.
func TestFailedEffectLeavesTransactionOpen(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	const unmark = `DELETE FROM inbox WHERE xmin = pg_current_xact_id()::xid`
	for name, c := range map[string]struct {
		afterFailure string
		want         model.InvariantID
	}{
		"the mark is committed":            {`SELECT 1`, model.NoLostEffect},
		"the handler's write is committed": {unmark, model.AtMostOneEffect},
		"both are taken back":              {`ROLLBACK TO handler; RELEASE handler; ` + unmark, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("EFFECTONCE_PLAN", failsTwice)
			db := pgtest.Database[*pgxpool.Pool](t, `CREATE TABLE inbox (id text PRIMARY KEY)`)
			h := db.Store(func(pool *pgxpool.Pool) scenarios.Store { return committingInbox(pool, c.afterFailure) })
			r := scenarios.Must(testharness.Run(t, h, scenarios.Plans(1)))
			var got model.InvariantID
			if r.Verdict != checker.Pass {
				got = r.Reasons[0].Invariant
				if r.Reasons[0].ShownBy == 0 {
					t.Errorf("the arrow is not at the failed call:\n%s", r.Explain())
				}
			}
			if got != c.want {
				t.Errorf("want %q:\n%s", c.want, r.Explain())
			}
		})
	}
}

const failsTwice = `effectonce plan 1
worker w1 zone=0
key k1 "orders" "m1"
w1 apply-once k1 amount=1 fault=handler-failed
w1 apply-once k1 amount=1 fault=handler-failed point=after-effect
w1 apply-once k1 amount=1
end 3
`

func committingInbox(pool *pgxpool.Pool, afterFailure string) scenarios.Inbox {
	return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (applied bool, failure error) {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			marked, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, c.Key())
			if err != nil || marked.RowsAffected() == 0 {
				return err
			}
			if _, err = tx.Exec(ctx, `SAVEPOINT handler`); err != nil {
				return err
			}
			failure = c.ApplyTx(ctx, tx)
			applied = failure == nil
			if !applied {
				_, err = tx.Exec(ctx, afterFailure)
			}
			return err
		})
		return applied, cmp.Or(err, failure)
	}}
}
