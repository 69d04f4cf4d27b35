package backends

import (
	"context"
	"database/sql"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/backends/baredriver"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestKitActsAsBareDriver(t *testing.T) {
	for _, s := range []setting{mattn(), modernc()} {
		t.Run(s.name, func(t *testing.T) { baredriver.Compare(t, s.driver) })
	}
}

func wantOfWrittenPlans(t *testing.T, h scenarios.Harness, want checker.Verdict, options ...scenarios.Option) checker.Report {
	t.Helper()
	r := explore(t, h, append(options, scenarios.Only(scenarios.Handwritten))...)
	if r.Verdict != want {
		t.Errorf("want %s:\n%s", want, r.Explain())
	}
	return r
}

func inboxByScript(begin, commit string) func(*sql.DB) scenarios.Store {
	return func(db *sql.DB) scenarios.Store {
		return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
			conn, err := db.Conn(ctx)
			if err != nil {
				return false, err
			}
			defer conn.Close()
			_, err = conn.ExecContext(ctx, begin+"INSERT INTO inbox (key) VALUES (?); "+c.SQL()+commit, c.Key())
			if err == nil {
				return true, nil
			}
			_, _ = conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
			if strings.Contains(err.Error(), "UNIQUE constraint failed: inbox") {
				return false, nil
			}
			return false, err
		}}
	}
}

func TestScriptCommitsEachStatement(t *testing.T) {
	for _, s := range []setting{mattn(), modernc()} {
		wantOfWrittenPlans(t, s.store(t, inboxSchema, inboxByScript("", "")), checker.Violated)
		wantOfWrittenPlans(t, s.oneProcess(t, inboxSchema, inboxByScript("", "")), checker.Violated)
		wantComplete(t, s.store(t, inboxSchema, inboxByScript("BEGIN IMMEDIATE; ", "; COMMIT")))
	}
}

// unmarksAfterCancel takes the error of a context for a rollback. It removes the mark, and leaves the effect.
func unmarksAfterCancel(db *sql.DB) scenarios.Store {
	right := inboxByScript("BEGIN; ", "; COMMIT")(db).(scenarios.Inbox)
	return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
		if err := ctx.Err(); err != nil {
			return false, err
		}
		isNew, err := right.Once(ctx, c)
		if errors.Is(err, context.Canceled) {
			_, _ = db.Exec("DELETE FROM inbox WHERE key = ?", c.Key())
		}
		return isNew, err
	}}
}

func TestCommitReturnsErrorOfContext(t *testing.T) {
	wantOfWrittenPlans(t, mattn().oneProcess(t, inboxSchema, unmarksAfterCancel), checker.Pass)
	wantOfWrittenPlans(t, modernc().oneProcess(t, inboxSchema, inboxByScript("BEGIN; ", "; COMMIT")), checker.Pass)
	wantOfWrittenPlans(t, modernc().oneProcess(t, inboxSchema, unmarksAfterCancel), checker.Violated)
	wantViolation(t, modernc().store(t, inboxSchema, unmarksAfterCancel), model.AtMostOneEffect)
}

func immediate() setting { return setting{"immediate", "sqlite3", mattn().dsn + "&_txlock=immediate"} }

func TestPassCountsRefusedUpgrades(t *testing.T) {
	line := regexp.MustCompile(`_txlock=immediate.*: \d+`)
	for s, want := range map[setting]bool{mattn(): true, immediate(): false} {
		r := wantComplete(t, s.store(t, "", inboxOnGORM))
		if slices.ContainsFunc(r.Observed, line.MatchString) != want {
			t.Errorf("%s: the pass has observed %q", s.name, r.Observed)
		}
	}
}

func TestImmediateTransactionIsBusyOnlyAtBegin(t *testing.T) {
	var atBegin, later atomic.Int64
	fails := func(busy *atomic.Int64, err error) bool {
		if err != nil && strings.Contains(err.Error(), "database is locked") {
			busy.Add(1)
		}
		return err != nil
	}
	h := immediate().store(t, inboxSchema, func(db *sql.DB) scenarios.Store {
		return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
			tx, err := db.BeginTx(ctx, nil)
			if fails(&atBegin, err) {
				return false, err
			}
			defer tx.Rollback()
			isNew, err := changed(tx.ExecContext(ctx, `INSERT OR IGNORE INTO inbox (key) VALUES (?)`, c.Key()))
			if fails(&later, err) || !isNew {
				return false, err
			}
			if err := c.ApplyTx(ctx, tx); fails(&later, err) {
				return false, err
			}
			err = tx.Commit()
			return !fails(&later, err), err
		}}
	})
	wantOfWrittenPlans(t, h, checker.Pass)
	if atBegin.Load() == 0 || later.Load() > 0 {
		t.Errorf("the file was locked %d times at BEGIN, and %d times later", atBegin.Load(), later.Load())
	}
	wantOfWrittenPlans(t, immediate().store(t, inboxSchema, inboxWith(busyIsDone)), checker.Violated)
}
