package kafkatest_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// dropsCommitError acknowledges a message whose transaction may have failed.
func dropsCommitError(ctx context.Context, db *sql.DB, m scenarios.Message) error {
	worked := false
	err := once(ctx, db, m.ID, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, "SELECT 1"); err != nil {
			return err
		}
		err := m.ApplyTx(ctx, tx)
		worked = err == nil
		return err
	})
	if worked && ctx.Err() == nil {
		return nil
	}
	return err
}

// askThenMark has its effect outside the database. mark gives the context for the dedup record.
func askThenMark(mark func(context.Context) context.Context, onError func(error) error) func(context.Context, *sql.DB, scenarios.Message) error {
	return func(ctx context.Context, db *sql.DB, m scenarios.Message) error {
		var isDone bool
		if err := onError(db.QueryRowContext(ctx, "SELECT count(*) > 0 FROM inbox WHERE id = $1", m.ID).Scan(&isDone)); err != nil || isDone {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		_, err := db.ExecContext(mark(ctx), "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
		return err
	}
}

func TestFaultsAroundDatabase(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	const (
		stop      = atSecond + "context-cancelled point=after-effect"
		duplicate = twoMessages + "; publish k2; delivery-fault k2 delivery=2 fault=server-error request=1"
	)
	careful := askThenMark(context.WithoutCancel, stopAtError)
	for name, c := range map[string]struct {
		handle      func(context.Context, *sql.DB, scenarios.Message) error
		steps, want string
	}{
		"drops the error of COMMIT":    {dropsCommitError, atSecond + "server-error request=5", "LOST … INSERT INTO inbox … commit → error 53100"},
		"returns the error of COMMIT":  {inbox, atSecond + "server-error request=4", "pass"},
		"marks with the ended context": {askThenMark(func(ctx context.Context) context.Context { return ctx }, stopAtError), stop, "DOUBLED … context.WithoutCancel"},
		"marks although it is to end":  {careful, stop, "pass"},
		"works if its check fails":     {askThenMark(context.WithoutCancel, goOn), duplicate, "DOUBLED … the dedup check fails"},
		"fails if its check fails":     {careful, duplicate, "pass"},
		"cannot mark after a crash":    {careful, atSecond + "crash point=after-effect", "pass"},
		"cannot mark in a partition":   {careful, atSecond + "partition request=2", "pass"},
		"both consumers ask first":     {careful, atSecond + "taken-over request=2", "DOUBLED … in one atomic step"},
		"the second consumer waits":    {inbox, atSecond + "taken-over request=3", "pass"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, loopOn(t, pgtest.Database[*sql.DB](t, inboxSchema), c.handle, stopAtError), onlyPlan(c.steps), scenarios.HandlerLease(time.Minute))
		})
	}
}

// The test is not parallel, because it needs the server to itself.
func TestDatabaseCrashes(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	d := pgtest.Database[*sql.DB](t, inboxSchema)
	if d.Server.Kill == nil {
		t.Skip("the kit does not control this server")
	}
	crash := onlyPlan(atSecond + "server-killed request=4")
	expect(t, "pass", loopOn(t, d, inbox, stopAtError), crash)
	expect(t, "LOST … THE SERVER CRASHES", loopOn(t, d, inbox, goOn), crash)

	// A crash empties an unlogged table.
	prepare := d.Prepare
	d.Prepare = func(ctx context.Context, namespace string) error {
		if err := prepare(ctx, namespace); err != nil {
			return err
		}
		db, err := d.Connect(ctx, namespace, d.Upstreams)
		if err == nil {
			_, err = db.ExecContext(ctx, "ALTER TABLE effectonce.effects SET UNLOGGED")
		}
		return err
	}
	expect(t, "inconclusive … The server lost committed rows", loopOn(t, d, inbox, stopAtError), crash)
}
