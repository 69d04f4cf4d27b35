package kafkatest_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// Both legs have the same statement. A loop that buries the message after the first one leaves half an effect.
func TestDeadLetterWithHalfAnEffectIsInDoubt(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	for buries, want := range map[bool]string{true: "inconclusive … put aside with half of its effect", false: "pass … []"} {
		d := pgtest.Database[*sql.DB](t, `CREATE TABLE dead (id text); CREATE TABLE ledger (id text, amount int, UNIQUE (id, amount))`).
			Watch("ledger", `SELECT amount FROM ledger WHERE id = $1`).DeadLetters(`SELECT count(*) FROM dead WHERE id = $1`)
		expect(t, want, observed(t, d, stopAtError, func(ctx context.Context, db *sql.DB, p payment) error {
			const book = `INSERT INTO ledger VALUES ($1, $2) ON CONFLICT DO NOTHING`
			if _, err := db.ExecContext(ctx, book, p.ID, -5); err != nil {
				return err
			}
			_, err := db.ExecContext(ctx, book, p.ID, 5)
			if err != nil && buries {
				_, err = db.ExecContext(ctx, `INSERT INTO dead VALUES ($1)`, p.ID)
			}
			return err
		}), onlyPlan(atSecond+"server-error request=2"))
	}
}

func TestDuplicateUnderTheMaskIsInDoubt(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	for later, want := range map[string]string{"5 minutes": "inconclusive … a duplicate changes plan.until", "0": "pass … []"} {
		d := pgtest.Database[*sql.DB](t, `CREATE TABLE plans (id text PRIMARY KEY, until timestamptz)`).Watch("plan", `SELECT until FROM plans WHERE id = $1`)
		expect(t, want, observed(t, d, stopAtError, func(ctx context.Context, db *sql.DB, p payment) error {
			_, err := db.ExecContext(ctx, `INSERT INTO plans VALUES ($1, now()) ON CONFLICT (id) DO UPDATE SET until = plans.until + $2::interval`, p.ID, later)
			return err
		}), testharness.OnlyScenes("twice"))
	}
}

// Each third purchase brings a voucher. The wrong loop sends it after its commit, so the next try takes the message for done.
func TestLossOfOccasionalEffectIsInDoubt(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	for sendsLate, want := range map[bool]string{true: `inconclusive … the effect \"voucher\" failed, and its message ended without it`, false: "pass … []"} {
		d := pgtest.Database[*sql.DB](t, shopSchema).Watch("stamps", `SELECT balance FROM account`)
		expect(t, want, loopOn(t, d, func(ctx context.Context, db *sql.DB, m scenarios.Message) error {
			stamps := 0
			send := func() error {
				if stamps == 0 || stamps%3 != 0 {
					return nil
				}
				return m.Named("voucher").WithKey(m.ID).Apply(ctx)
			}
			err := once(ctx, db, m.ID, func(tx *sql.Tx) error {
				if err := tx.QueryRowContext(ctx, `UPDATE account SET balance = balance + 1 RETURNING balance`).Scan(&stamps); err != nil || sendsLate {
					return err
				}
				return send()
			})
			if err != nil || !sendsLate {
				return err
			}
			return send()
		}, stopAtError), testharness.OnlyScenes("effect"))
	}
}
