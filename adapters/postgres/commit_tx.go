package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/internal/claimtrace"
	"github.com/effectonce/effectonce/model"
)

// Claim identifies one claim of one message, for [Store.CommitTx].
type Claim struct {
	Consumer, MessageID string
	// Record is the record that Begin returned. Its Token identifies the claim.
	Record model.Record
	// Now is the caller's clock at the completion.
	Now time.Time
	_   struct{}
}

// CommitTx runs work and makes the message DONE, in one transaction. It checks the claim first, which locks the record
// until the end. So work runs only under the current claim, and its writes are committed at most once.
//
//   - nil: committed. If this claim had completed the message before, work did not run.
//   - [model.ErrFenced], [model.ErrNotFound]: the claim is no longer current, and work did not run.
//   - The error of work, wrapped: rolled back.
//   - Any other error: see [model.OutcomeOf]. If the reply to the commit was lost, the outcome is Unknown: call again
//     with the same claim, or let the lease expire.
//
// work uses the transaction for its own statements, and may open savepoints with Begin. It must not end the transaction
// (Commit and Rollback return an error) or use it after it returns. A takeover of the key waits for work, so work
// should wait for nothing but the database; see [Options].
//
// An Extend of the key waits, too. The heartbeat of package consume pauses instead, if ctx is the handler's context or
// derived from it.
func (s *Store) CommitTx(ctx context.Context, claim Claim, work func(pgx.Tx) error) error {
	const op = "commit"
	if work == nil {
		return refused(op, errors.New("no function to commit"))
	}
	return s.commit(ctx, op, claim, work)
}

// CommitEffect is [Store.CommitTx] with one row of the ledger as the business write; see [model.EffectCommitter].
func (s *Store) CommitEffect(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, effect model.Effect) error {
	const op = "commit effect"
	if err := checkEffect(effect); err != nil {
		return refused(op, err)
	}
	c := Claim{Consumer: consumer, MessageID: messageID, Record: claim, Now: now}
	return s.commit(ctx, op, c, insertEffect(ctx, s.sql[ledgerSQL], consumer, messageID, effect))
}

func (s *Store) commit(ctx context.Context, op string, claim Claim, work func(pgx.Tx) error) error {
	if err := checkKeyAndNow(claim.Consumer, claim.MessageID, claim.Now); err != nil {
		return refused(op, err)
	}
	token, ok := tokenOf(claim.Record)
	if !ok {
		return noToken(op, claim.Record)
	}
	watcher := claimtrace.LockWatcherOf(ctx, claimtrace.Claim{Consumer: claim.Consumer, MessageID: claim.MessageID, Token: claim.Record.Token})
	uncommitted := false
	defer func() { // runs last, because the watcher needs the row's lock and a connection
		if uncommitted {
			watcher.Aborted()
		}
	}()
	conn, err := s.pool.Acquire(ctx)
	if err != nil {
		return notSent(op, err)
	}
	defer conn.Release()

	results, tx := sendTxBatch(ctx, conn.Conn(), s.beginAndFence(claim, token))
	defer rollBack(ctx, tx)
	f, err := readFence(results)
	if err != nil {
		// No commit was sent, so the transaction has no effect, even if the connection was lost.
		return model.NoEffect(failed(op, err))
	}
	switch {
	case f.current:
	case f.done:
		return nil
	case f.exists:
		return fenced(op, claim.Record)
	default:
		return fmt.Errorf("postgres: %s: claim %s: %w", op, claim.Record.Token, model.ErrNotFound)
	}
	watcher.Locked()
	uncommitted = true // stays set if work panics
	err = s.commitWith(ctx, op, conn.Conn(), tx, work)
	uncommitted = err != nil
	return err
}

// beginAndFence begins the transaction and checks the claim in one round trip.
func (s *Store) beginAndFence(claim Claim, token int64) *pgx.Batch {
	batch := newTxBatch(beginSQL)
	batch.Queue(s.sql[fenceSQL], claim.Consumer, claim.MessageID, micros(claim.Now), token)
	batch.Queue(s.sql[explainFenceSQL], claim.Consumer, claim.MessageID, token, s.opts.idleTimeout())
	return batch
}

type fenceAnswer struct {
	current bool // the claim is current: DONE is written, but not committed
	done    bool // DONE by this claim, either now or by an earlier call
	exists  bool
}

func readFence(results pgx.BatchResults) (f fenceAnswer, err error) {
	_, err = results.Exec()
	if err == nil {
		tag, fenceErr := results.Exec()
		f.current, err = tag.RowsAffected() == 1, fenceErr
	}
	if err == nil {
		var idle string
		err = results.QueryRow().Scan(&idle, &f.done, &f.exists)
	}
	if closing := results.Close(); err == nil {
		err = closing
	}
	return f, err
}

// fenceSQL makes the record DONE. It changes no row if the claim is not the current one.
const fenceSQL = `update {table} r
set state = 'DONE', lease_until = null, nonce = null, reason = null, updated_at = $3::timestamptz
where r.consumer = $1::text and r.message_id = $2::text and r.token = $4::bigint
	and r.state = 'PROCESSING' and not r.released`

// explainFenceSQL tells why fenceSQL changed no row. It is a statement of its own because it needs a newer snapshot. It
// also sets the transaction's idle timeout.
const explainFenceSQL = `select set_config('idle_in_transaction_session_timeout', $4::text, true),
	coalesce(r.state = 'DONE' and r.token = $3::bigint, false), r.state is not null
from (values (1)) one left join {table} r on r.consumer = $1::text and r.message_id = $2::text`
