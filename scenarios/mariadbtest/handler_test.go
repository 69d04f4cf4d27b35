package mariadbtest_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const schema = `CREATE TABLE inbox (id VARCHAR(64) PRIMARY KEY)`

type execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// once makes the effect unless the message is known. inserter writes the dedup record.
func once(ctx context.Context, db *sql.DB, m scenarios.Message, inserter func(*sql.Tx) execer) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	result, err := inserter(tx).ExecContext(ctx, "INSERT IGNORE INTO inbox VALUES (?)", m.ID)
	if err != nil {
		return err
	}
	if n, err := result.RowsAffected(); err != nil || n == 0 {
		return err
	}
	if err := m.ApplyTx(ctx, tx); err != nil {
		return err
	}
	return tx.Commit()
}

func TestHandlersOnMariaDB(t *testing.T) {
	for name, c := range map[string]struct {
		want     string
		inserter func(*sql.DB) func(*sql.Tx) execer
	}{
		"record in the same transaction": {"pass", func(*sql.DB) func(*sql.Tx) execer { return func(tx *sql.Tx) execer { return tx } }},
		"record outside the transaction": {"LOST", func(db *sql.DB) func(*sql.Tx) execer { return func(*sql.Tx) execer { return db } }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == "pass" {
				testlevel.CI(t, "it runs a whole test of a handler")
			}
			h := mariadbtest.Handler(t, schema, func(db *sql.DB) scenarios.Handler {
				return func(ctx context.Context, m scenarios.Message) error { return once(ctx, db, m, c.inserter(db)) }
			})
			if got := testharness.HandlerVerdict(t, h); got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}

// MariaDB speaks first on a new connection, and Postgres does not. One proxy has to serve both.
func TestPostgresBesideMariaDB(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or starts more servers")
	servers := scenarios.Both(pgtest.Database[*sql.DB](t, `CREATE TABLE inbox (id text PRIMARY KEY)`), mariadbtest.Database[*sql.DB](t, schema))
	h := servers.Handler(func(on scenarios.Two[*sql.DB, *sql.DB]) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			known := 0
			if err := on.Second.QueryRowContext(ctx, "SELECT count(*) FROM inbox WHERE id = ?", m.ID).Scan(&known); err != nil || known > 0 {
				return err
			}
			tx, err := on.First.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			result, err := tx.ExecContext(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
			if err != nil {
				return err
			}
			if n, err := result.RowsAffected(); err != nil || n == 0 {
				return err
			}
			if err := m.ApplyTx(ctx, tx); err != nil {
				return err
			}
			if err := tx.Commit(); err != nil {
				return err
			}
			_, err = on.Second.ExecContext(ctx, "INSERT IGNORE INTO inbox VALUES (?)", m.ID)
			return err
		}
	})
	if got := testharness.HandlerVerdict(t, h); got != "pass" {
		t.Error(got)
	}
}
