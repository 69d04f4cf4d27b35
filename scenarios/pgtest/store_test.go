package pgtest_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const storeTables = `CREATE TABLE claims (key varchar(100) PRIMARY KEY, token bigserial, until timestamptz, done bool NOT NULL DEFAULT false)`

// committing writes the effect in the transaction that completes a claim. owns is the condition for that.
func committing(owns string) func(*sql.DB) scenarios.Store {
	return func(db *sql.DB) scenarios.Store {
		return scenarios.ByClaim[int64]{Forever: true,
			Begin: func(ctx context.Context, c scenarios.Call) (token int64, granted bool, err error) {
				err = db.QueryRowContext(ctx, `INSERT INTO claims AS c (key, until) VALUES ($1, $3) ON CONFLICT (key)
					DO UPDATE SET token = excluded.token, until = $3 WHERE NOT c.done AND c.until <= $2 RETURNING token`,
					c.Key(), c.Now(), c.Now().Add(c.Lease())).Scan(&token)
				return token, err == nil, err
			},
			ErrBusy: sql.ErrNoRows, ErrDone: sql.ErrNoRows,
			Complete: func(ctx context.Context, c scenarios.Call, token int64) error {
				return commitIf(ctx, db, c, func(tx *sql.Tx) *sql.Row {
					return tx.QueryRowContext(ctx, `UPDATE claims SET done = true WHERE key = $1 AND NOT done AND `+owns+` RETURNING 1`, c.Key(), token)
				})
			},
		}
	}
}

// commitIf makes the effect if the statement returns a row.
func commitIf(ctx context.Context, db *sql.DB, c scenarios.Call, statement func(*sql.Tx) *sql.Row) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := statement(tx).Scan(new(int)); err != nil {
		return err
	}
	if err := c.ApplyTx(ctx, tx); err != nil {
		return err
	}
	return tx.Commit()
}

func TestStoreThatCommitsEffects(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	db := pgtest.Database[*sql.DB](t, storeTables)
	right := db.Store(committing("token = $2"))
	if c := right.Contract; c.Clock != model.CallerClock || !c.RefusesRepeat || !c.NoRecord || right.Effects == nil {
		t.Errorf("the facts are %q, and effects are counted: %v", history.FactsOf(c), right.Effects != nil)
	}
	for id, accepted := range map[string]bool{"é ": true, "\x00": false, "\xff": false, strings.Repeat("x", 93): true, strings.Repeat("x", 94): false} {
		if err := right.Contract.AcceptsKey("orders", id); (err == nil) != accepted {
			t.Errorf("the id %q: %v, want accepted: %v", id, err, accepted)
		}
	}
	testharness.WantNoViolation(t, right, scenarios.Only(scenarios.Stepped), scenarios.Plans(40), testharness.BareRefusal)
	testharness.WantViolation(t, db.Store(committing("token >= $2")), model.StaleClaimRefused)
	testharness.WantRefused(t, db.Retries(3).Store(committing("token = $2")), "Database.Retries is for redistest")
	testharness.WantRefused(t, db.Watch("claims", "SELECT 1").Store(committing("token = $2")), "leave out Watch")
}

func TestClaimThatIsTransactionIsSentToInbox(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	t.Parallel()
	db := pgtest.Database[*sql.DB](t, storeTables)
	for _, lock := range []string{`SELECT pg_try_advisory_xact_lock(hashtext($1))`, `SELECT true FROM pg_advisory_xact_lock(hashtext($1))`} {
		testharness.WantRefused(t, db.Store(func(db *sql.DB) scenarios.Store {
			return scenarios.ByClaim[*sql.Tx]{Forever: true, Lease: time.Second,
				Begin: func(ctx context.Context, c scenarios.Call) (*sql.Tx, bool, error) {
					tx, err := db.Begin()
					if err != nil {
						return nil, false, err
					}
					var locked bool
					if err := tx.QueryRowContext(ctx, lock, c.Key()).Scan(&locked); err != nil || !locked {
						return nil, false, errors.Join(err, tx.Rollback())
					}
					return tx, true, nil
				},
				Complete: func(_ context.Context, _ scenarios.Call, tx *sql.Tx) error { return tx.Commit() },
			}
		}), "into one Inbox.Once")
	}
}

func TestLaterNamespaceStartsAsTheSchemaLeftIt(t *testing.T) {
	for _, creates := range []string{"", "CREATE TABLE IF NOT EXISTS own (key text PRIMARY KEY)"} {
		schema := `CREATE TABLE starts (n serial); INSERT INTO starts DEFAULT VALUES;`
		if creates == "" {
			schema += `CREATE TABLE own (key text PRIMARY KEY)`
		}
		var seen []string
		h := pgtest.Database[*sql.DB](t, schema).Store(func(db *sql.DB) scenarios.Store {
			var state string
			scenarios.Must(db.Exec(creates + "; INSERT INTO starts DEFAULT VALUES"))
			testharness.Must(t, db.QueryRow(`SELECT (SELECT array_agg(n ORDER BY n)::text FROM starts) || count(*) FROM own`).Scan(&state))
			seen = append(seen, state)
			return scenarios.Inbox{Forever: true, ErrDone: sql.ErrNoRows, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
				return true, commitIf(ctx, db, c, func(tx *sql.Tx) *sql.Row {
					return tx.QueryRowContext(ctx, `INSERT INTO own VALUES ($1) ON CONFLICT DO NOTHING RETURNING 1`, c.Key())
				})
			}}
		})
		env := scenarios.Env{Alive: t.Context(), Namespace: namespaces.New(1, 1), Addr: h.Upstream}
		testharness.Must(t, h.Prepare(t.Context(), env.Namespace))
		_, err := h.OpenInbox(t.Context(), env)
		testharness.Must(t, errors.Join(err, h.Drop(t.Context(), env.Namespace)))
		if len(seen) != 2 || seen[0] != "{1,2}0" || seen[1] != seen[0] {
			t.Errorf("with %q the namespaces began with %q", creates, seen)
		}
	}
}

func TestInboxNeedsOneTransaction(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	db := pgtest.Database[*sql.DB](t, storeTables)
	inbox := func(inTransaction bool) scenarios.Harness {
		return db.Store(func(db *sql.DB) scenarios.Store {
			return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
				err := commitIf(ctx, db, c, func(tx *sql.Tx) *sql.Row {
					query := db.QueryRowContext
					if inTransaction {
						query = tx.QueryRowContext
					}
					return query(ctx, `INSERT INTO claims (key) VALUES ($1) ON CONFLICT DO NOTHING RETURNING 1`, c.Key())
				})
				if errors.Is(err, sql.ErrNoRows) {
					return false, nil
				}
				return true, err
			}}
		})
	}
	testharness.WantNoViolation(t, inbox(true), scenarios.Only(scenarios.Stepped), scenarios.Plans(40))
	testharness.WantViolation(t, inbox(false), model.NoLostEffect)
}

func TestLostConflictIsNoViolationUnlessAlone(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	db := pgtest.Database[*sql.DB](t, storeTables)
	inbox := func(failsAlone bool) scenarios.Harness {
		return db.Store(func(db *sql.DB) scenarios.Store {
			return scenarios.Inbox{Forever: true, ErrDone: sql.ErrNoRows, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
				if failsAlone && strings.HasSuffix(c.ID(), "-m1") {
					_, err := db.ExecContext(ctx, `DO $$BEGIN RAISE serialization_failure; END$$`)
					return false, err
				}
				return true, commitIf(ctx, db, c, func(tx *sql.Tx) *sql.Row {
					_, _ = tx.ExecContext(ctx, `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`) // the next statement fails, too
					return tx.QueryRowContext(ctx, `INSERT INTO claims (key) VALUES ($1) ON CONFLICT DO NOTHING RETURNING 1`, c.Key())
				})
			}}
		})
	}
	testharness.WantNoViolation(t, inbox(false), scenarios.Only(scenarios.Concurrent), scenarios.Plans(40))
	testharness.WantViolation(t, inbox(true), model.TypedAnswers)
}

func TestRowThatGoesOnlyWithItsKeyMakesPassPartial(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store")
	db := pgtest.Database[*sql.DB](t, `CREATE TABLE receipts (key bytea PRIMARY KEY, ends timestamptz NOT NULL)`)
	for expires, want := range map[string]string{"key = $1": `["receipts"]`, "key <> $1 OR key = $1": ""} {
		r := testharness.WantNoViolation(t, db.Store(func(db *sql.DB) scenarios.Store {
			return scenarios.Inbox{TTL: time.Hour, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
				if _, err := db.ExecContext(ctx, `DELETE FROM receipts WHERE ends <= $2 AND (`+expires+`)`, []byte(c.Key()), c.Now()); err != nil {
					return false, err
				}
				err := commitIf(ctx, db, c, func(tx *sql.Tx) *sql.Row {
					return tx.QueryRowContext(ctx, `INSERT INTO receipts VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1`, []byte(c.Key()), c.Now().Add(time.Hour))
				})
				if errors.Is(err, sql.ErrNoRows) {
					return false, nil
				}
				return err == nil, err
			}}
		}), scenarios.Only(scenarios.Concurrent), scenarios.Plans(1), scenarios.AllowPartial())
		if r.Scope.Grows != want {
			t.Errorf("%s: grows: %q, want %q", expires, r.Scope.Grows, want)
		}
	}
}
