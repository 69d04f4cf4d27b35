package backends

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

const (
	keepsTransaction flaw = "a failed COMMIT leaves the transaction open"
	dropsAuditError  flaw = "the error of a further write is dropped"
)

// inboxByStatements begins and ends its transaction with statements, has the comments of sqlc, and writes when it starts.
func inboxByStatements(f flaw) func(*sql.DB) scenarios.Store {
	return func(db *sql.DB) scenarios.Store {
		scenarios.Must(db.Exec(`CREATE TABLE IF NOT EXISTS audit (key TEXT); DELETE FROM audit`))
		return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
			conn, err := db.Conn(ctx)
			if err != nil {
				return false, err
			}
			defer conn.Close()
			exec := func(statement string, args ...any) error {
				_, err := conn.ExecContext(context.WithoutCancel(ctx), statement, args...)
				return err
			}
			if err := exec("BEGIN"); err != nil {
				return false, errors.Join(err, exec("ROLLBACK"))
			}
			var isKnown bool
			err = conn.QueryRowContext(ctx, "-- name: Has :one\nSELECT count(*) FROM inbox WHERE key = ?", c.Key()).Scan(&isKnown)
			if err != nil || isKnown {
				return false, errors.Join(err, exec("ROLLBACK"))
			}
			if err := exec("-- name: Mark :exec\nINSERT INTO inbox (key) VALUES (?)", c.Key()); err != nil {
				return false, errors.Join(err, exec("ROLLBACK"))
			}
			if f == dropsAuditError {
				_ = exec("INSERT INTO audit VALUES (?)", c.Key())
			}
			if err := c.ApplyTx(ctx, conn); err != nil {
				return false, errors.Join(err, exec("ROLLBACK"))
			}
			err = exec("COMMIT")
			if err != nil && f != keepsTransaction {
				_ = exec("ROLLBACK")
			}
			return err == nil, err
		}}
	}
}

func TestSQLiteTransactionByStatements(t *testing.T) {
	journal := setting{driver: "sqlite3", dsn: "app.db"}
	wantComplete(t, mattn().store(t, inboxSchema, inboxByStatements(none)))
	wantViolation(t, mattn().store(t, inboxSchema, inboxByStatements(dropsAuditError)), model.AtMostOneEffect)

	// Only without WAL can a reader block a COMMIT.
	for s, want := range map[setting]checker.Verdict{mattn(): checker.Pass, journal: checker.Violated} {
		r := explore(t, s.store(t, inboxSchema, inboxByStatements(keepsTransaction)), scenarios.Only(scenarios.Handwritten))
		if r.Verdict != want {
			t.Errorf("%s: want %s:\n%s", s.dsn, want, r.Explain())
		}
	}
}

func TestReturningFailsAfterItsRow(t *testing.T) {
	for checksClose, want := range map[bool]checker.Verdict{true: checker.Pass, false: checker.Violated} {
		h := mattn().store(t, inboxSchema, func(db *sql.DB) scenarios.Store {
			return scenarios.Marker{Forever: true, Mark: func(ctx context.Context, c scenarios.Call) (bool, error) {
				rows, err := db.QueryContext(ctx, `INSERT OR IGNORE INTO inbox (key) VALUES (?) RETURNING key`, c.Key())
				if err != nil {
					return false, err
				}
				defer rows.Close()
				isNew := rows.Next()
				if checksClose {
					err = rows.Close()
				}
				return isNew, errors.Join(err, rows.Err())
			}}
		})
		r := explore(t, h, scenarios.Only(scenarios.Handwritten), scenarios.Accept(scenarios.CrashBlocksMessage, "it only marks"))
		if r.Verdict != want {
			t.Errorf("want %s:\n%s", want, r.Explain())
		}
	}
}
