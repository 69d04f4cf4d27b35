package backends

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

func (s setting) database(t testing.TB, schema string) scenarios.Database[*sql.DB] {
	return sqlitetest.Database(t, s.driver, s.dsn, schema)
}

// wantTwins expects a complete pass without a flaw, and a violation with one.
func wantTwins(t *testing.T, d scenarios.Database[*sql.DB], open func(*sql.DB, flaw) scenarios.Handler, flaws ...flaw) {
	for _, f := range flaws {
		t.Run(cmp.Or(string(f), "right"), func(t *testing.T) {
			h := d.Handler(func(db *sql.DB) scenarios.Handler { return open(db, f) })
			if f == none {
				wantComplete(t, h)
				return
			}
			r := explore(t, h, scenarios.Budget(time.Second))
			t.Log(r.Explain())
			if r.Verdict != checker.Violated {
				t.Error("want a violation")
			}
		})
	}
}

func TestHandlerOnSQLite(t *testing.T) {
	open := func(db *sql.DB, f flaw) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			_, err := inbox{db, f}.once(ctx, m.ID, func(tx *sql.Tx) error { return m.ApplyTx(ctx, tx) })
			if f == busyIsDone && strings.Contains(fmt.Sprint(err), "database is locked") {
				return nil
			}
			return err
		}
	}
	wantTwins(t, mattn().database(t, inboxSchema), open, none, markFirst)
	wantTwins(t, immediate().database(t, inboxSchema), open, none, busyIsDone)
	wantTwins(t, setting{driver: "sqlite", dsn: "app.db"}.database(t, inboxSchema), open, none)
	wantTwins(t, setting{driver: "sqlite3", dsn: "app.db?_txlock=exclusive"}.database(t, inboxSchema), open, none)
}

func TestWatchedHandlerOnSQLite(t *testing.T) {
	d := modernc().database(t, inboxSchema+"; CREATE TABLE accounts (id TEXT PRIMARY KEY, balance INTEGER)").
		SeedSQL("INSERT INTO accounts VALUES (?, 0)").
		Watch("balance", "SELECT balance FROM accounts WHERE id = ?1")
	wantTwins(t, d, func(db *sql.DB, f flaw) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			_, err := inbox{db, f}.once(ctx, m.ID, func(tx *sql.Tx) error {
				_, err := tx.ExecContext(ctx, "UPDATE accounts SET balance = balance + 5 WHERE id = ?", m.ID)
				return err
			})
			return err
		}
	}, none, blindCommit)
}

// The time comes from the message, so ageing has to leave it alone.
func TestHandlerComparesTimeOfMessage(t *testing.T) {
	sent := now().Add(-time.Minute).Truncate(time.Second).Format(time.RFC3339)
	h := immediate().database(t, "CREATE TABLE seen (id TEXT, sent_at TEXT)").Handler(func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			const mark = "INSERT INTO seen SELECT ?1, ?2 EXCEPT SELECT * FROM seen"
			if isNew, err := changed(tx.ExecContext(ctx, mark, m.ID, string(m.Body))); !isNew {
				return err
			}
			if err := m.ApplyTx(ctx, tx); err != nil {
				return err
			}
			return tx.Commit()
		}
	})
	body := scenarios.Body(func(scenarios.Message) []byte { return []byte(sent) })
	// The kit cannot check a window that may count from the message's time.
	r := explore(t, h, body, scenarios.RedeliveryWindow(time.Hour), scenarios.Only(scenarios.Handwritten), scenarios.AllowPartial())
	if r.Verdict != checker.Pass {
		t.Errorf("want a pass:\n%s", r.Explain())
	}
	if strings.Contains(fmt.Sprint(r.Observed), "leases ended in real time") {
		t.Errorf("the kit has given up ageing: %q", r.Observed)
	}
}

func TestWrapperOnSQLite(t *testing.T) {
	wantTwins(t, modernc().database(t, claimsSchema), func(db *sql.DB, f flaw) scenarios.Handler {
		return scenarios.Idempotent(func(ctx context.Context, key string, work scenarios.Work) ([]byte, error) {
			return nil, runOnce(ctx, db, f, key, work)
		})
	}, none, takeover)
}

// runOnce takes a lease, and commits the work with DONE.
func runOnce(ctx context.Context, db *sql.DB, f flaw, key string, work scenarios.Work) error {
	const claim = `INSERT INTO claims VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET token = ?2, until = ?3 WHERE until <= ?4 AND token <> 'DONE'`
	token := rand.Text()
	if _, err := db.ExecContext(ctx, claim, key, token, now().Add(scenarios.Lease), now()); err != nil {
		return err
	}
	var holder string
	if err := db.QueryRowContext(ctx, `SELECT token FROM claims WHERE key = ?`, key).Scan(&holder); err != nil || holder == done {
		return err
	}
	if holder != token {
		return errLost
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := work.InTx(ctx, tx); err != nil {
		return err
	}
	const finish = `UPDATE claims SET token = 'DONE' WHERE key = ? AND (token = ? OR ?)`
	if isDone, err := changed(tx.ExecContext(ctx, finish, key, token, f == takeover)); !isDone {
		return cmp.Or(err, errLost)
	}
	return tx.Commit()
}

// The handler takes the error of a context for a rollback. A trigger makes the effect, so one statement commits all.
func TestHandlerMeetsCommitWithError(t *testing.T) {
	const schema = `CREATE TABLE inbox (key TEXT PRIMARY KEY, token TEXT); CREATE TABLE orders (id TEXT);
		CREATE TRIGGER place AFTER INSERT ON inbox BEGIN INSERT INTO orders VALUES (new.key); END`
	open := func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			token := rand.Text() // so that a duplicate leaves the first delivery's row alone
			_, err := db.ExecContext(ctx, "INSERT OR IGNORE INTO inbox VALUES (?, ?)", m.ID, token)
			if errors.Is(err, context.Canceled) {
				_, _ = db.Exec("DELETE FROM inbox WHERE key = ? AND token = ?", m.ID, token)
			}
			return err
		}
	}
	for s, want := range map[setting]checker.Verdict{mattn(): checker.Pass, modernc(): checker.Violated} {
		wantOfWrittenPlans(t, s.database(t, schema).Watch("orders", "SELECT count(*) FROM orders WHERE id = ?").Handler(open), want)
	}
}
