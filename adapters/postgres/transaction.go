package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// isolationSQL is the first statement of every pipeline.
//
// It sets the variable, because SET TRANSACTION and SET LOCAL print a warning at each call outside a BEGIN block. The
// effect is the same: the variable returns to the session's default at the end of the transaction, so the next user of
// the connection does not notice.
const isolationSQL = `set transaction_isolation = 'read committed'`

// beginSQL opens the transaction of CommitTx and ApplyTx.
const beginSQL = `begin isolation level read committed read write`

// rollbackWait limits a rollback, which runs even if the caller's context has ended. After it the connection is closed,
// which rolls back, too.
const rollbackWait = 5 * time.Second

// commitWith runs the caller's function in an open transaction and commits it. If the idle timeout has ended the session, the driver
// often sees only a broken pipe, so the error names that option.
func (h *handle) commitWith(ctx context.Context, op string, conn *pgx.Conn, tx pgx.Tx, work func(pgx.Tx) error) error {
	began := time.Now()
	err := runAndCommit(ctx, op, conn, tx, work)
	if err == nil || ctx.Err() != nil {
		return err
	}
	if conn.IsClosed() && time.Since(began) >= h.opts.CommitIdleTimeout {
		return fmt.Errorf("%w (the server ends a transaction that is idle for Options.CommitIdleTimeout, %v: "+
			"do slow work before the transaction, or raise that option)", err, h.opts.CommitIdleTimeout)
	}
	return err
}

func runAndCommit(ctx context.Context, op string, conn *pgx.Conn, tx pgx.Tx, work func(pgx.Tx) error) error {
	if err := work(lentTx{tx}); err != nil {
		return workFailed(op, conn, err)
	}
	switch status := conn.PgConn().TxStatus(); status {
	case 'T':
	case 'E':
		return model.NoEffect(fmt.Errorf("postgres: %s: the function returned nil although one of its statements failed; rolled back", op))
	default:
		return fmt.Errorf("postgres: %s: the function itself ended the transaction (status %q)", op, status)
	}
	err := tx.Commit(ctx)
	if errors.Is(err, pgx.ErrTxCommitRollback) {
		return model.NoEffect(failed(op, err))
	}
	return failed(op, err)
}

// workFailed marks the function's error as "no effect", unless the function itself ended the transaction: it may have
// committed before it failed.
func workFailed(op string, conn *pgx.Conn, err error) error {
	wrapped := fmt.Errorf("postgres: %s: %w", op, err)
	if status := conn.PgConn().TxStatus(); !conn.IsClosed() && status == 'I' {
		return fmt.Errorf("postgres: %s: the function itself ended the transaction: %v", op, err)
	}
	return model.NoEffect(wrapped)
}

// rollBack does nothing after a commit. It also runs if the function panics or calls runtime.Goexit. Its error can be
// ignored: pgx closes a connection whose rollback failed, and then the server rolls back.
func rollBack(ctx context.Context, tx pgx.Tx) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackWait)
	defer cancel()
	_ = tx.Rollback(ctx)
}

// idleTimeout returns CommitIdleTimeout in the format of the server's setting.
func (o Options) idleTimeout() string {
	return strconv.FormatInt(o.CommitIdleTimeout.Milliseconds(), 10)
}

// lentTx is the transaction that the caller's function gets. The function cannot end it.
type lentTx struct{ pgx.Tx }

var errLentTx = errors.New("postgres: the function must not end the transaction: CommitTx and ApplyTx do that after it returns")

func (lentTx) Commit(context.Context) error   { return errLentTx }
func (lentTx) Rollback(context.Context) error { return errLentTx }

// insertEffect returns a function that writes one row of the ledger.
func insertEffect(ctx context.Context, ledger, consumer, messageID string, effect model.Effect) func(pgx.Tx) error {
	return func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, ledger, effect.ID, effect.Account, effect.Amount, consumer, messageID)
		return err
	}
}

const ledgerSQL = `insert into {ledger} (effect_id, account, amount, consumer, message_id)
values ($1::text, $2::text, $3::bigint, $4::text, $5::text)`
