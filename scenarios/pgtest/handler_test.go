package pgtest_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const schema = `CREATE TABLE inbox (id text PRIMARY KEY)`

// first inserts the dedup record, and reports whether the message is new.
func first(ctx context.Context, db interface {
	Exec(context.Context, string, ...any) (pgconn.CommandTag, error)
}, id string) (bool, error) {
	tag, err := db.Exec(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", id)
	return tag.RowsAffected() == 1, err
}

func TestRecordInTheSameTransactionPasses(t *testing.T) {
	h := pgtest.Handler(t, schema, func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				if isNew, err := first(ctx, tx, m.ID); err != nil || !isNew {
					return err
				}
				return m.ApplyTx(ctx, tx)
			})
		}
	})
	if got := testharness.HandlerVerdict(t, h); got != "pass" {
		t.Error(got)
	}
}

func TestRecordInAnotherTransactionLosesMessage(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a handler")
	h := pgtest.Handler(t, schema, func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				if isNew, err := first(ctx, db, m.ID); err != nil || !isNew {
					return err
				}
				return m.ApplyTx(ctx, tx)
			})
		}
	})
	if got := testharness.HandlerVerdict(t, h); got != "LOST" {
		t.Error(got)
	}
}

func TestRecordAfterTheEffectDoublesIt(t *testing.T) {
	h := pgtest.Handler(t, schema, func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			known := 0
			if err := tx.QueryRowContext(ctx, "SELECT count(*) FROM inbox WHERE id = $1", m.ID).Scan(&known); err != nil || known > 0 {
				return err
			}
			if err := m.ApplyTx(ctx, tx); err != nil {
				return err
			}
			if _, err := tx.ExecContext(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", m.ID); err != nil {
				return err
			}
			return tx.Commit()
		}
	})
	if got := testharness.HandlerVerdict(t, h); got != "DOUBLED" {
		t.Error(got)
	}
}

func TestUnusableInputIsRefused(t *testing.T) {
	testlevel.CI(t, "it sets up several databases")
	handler := func(use func(context.Context, *pgxpool.Pool, scenarios.Message) error) scenarios.Harness {
		return pgtest.Handler(t, schema, func(db *pgxpool.Pool) scenarios.Handler {
			return func(ctx context.Context, m scenarios.Message) error { return use(ctx, db, m) }
		})
	}
	var late sync.Map // by message: closed after its late effect
	for _, c := range []struct {
		name, want string
		harness    scenarios.Harness
	}{
		{"schema", "apply the schema", pgtest.Handler(t, "CREATE TABEL inbox ()", func(*pgxpool.Pool) scenarios.Handler { return nil })},
		{"no handler", "neither a handler nor an error", pgtest.Handler(t, schema, func(*pgxpool.Pool) scenarios.Handler { return nil })},
		{"no effect", "never called m.ApplyTx or m.Apply", handler(func(context.Context, *pgxpool.Pool, scenarios.Message) error { return nil })},
		{"pool", "is no transaction", handler(func(ctx context.Context, db *pgxpool.Pool, m scenarios.Message) error { return m.ApplyTx(ctx, db) })},
		{"two effects", "the effect happened 2 times", handler(func(ctx context.Context, _ *pgxpool.Pool, m scenarios.Message) error {
			return errors.Join(m.Apply(ctx), m.Apply(ctx))
		})},
		{"late effect", "makes the effect after it has returned", handler(func(ctx context.Context, _ *pgxpool.Pool, m scenarios.Message) error {
			done := make(chan struct{})
			if first, isKnown := late.LoadOrStore(m.ID, done); isKnown {
				<-first.(chan struct{}) // without this, the kit could judge before the late effect
				return nil
			}
			go func() {
				defer close(done)
				<-ctx.Done()
				_ = m.Apply(context.WithoutCancel(ctx))
			}()
			return errors.New("try again")
		})},
	} {
		r, err := testharness.Run(t, c.harness)
		text := testharness.Unwrapped(r.Explain())
		if err != nil {
			text = err.Error()
		}
		if !strings.Contains(text, c.want) {
			t.Errorf("%s: want %q in\n%s", c.name, c.want, text)
		}
	}
}
