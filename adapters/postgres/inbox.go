package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
)

var (
	_ model.Inbox  = (*Inbox)(nil)
	_ model.Reader = (*Inbox)(nil)
)

// Inbox deduplicates messages without claims. It commits the mark of a message and its effect in one transaction, so
// there is no lease, no takeover and no fencing.
//
// An inbox fits if the whole effect is written to this database, and quickly: a second call for the same message waits
// until the transaction has ended.
//
// Its methods may be called from several goroutines and processes at once.
type Inbox struct {
	handle
}

// NewInbox makes an inbox over the caller's pool, which Close leaves open. It sends nothing. Options.Inbox names its
// table, which [Inbox.Migrate] creates.
func NewInbox(pool *pgxpool.Pool, opts Options) (*Inbox, error) {
	opts, err := checkNew(pool, opts)
	if err != nil {
		return nil, err
	}
	return &Inbox{handle: handle{pool: pool, opts: opts, sql: inboxStatements(opts)}}, nil
}

// ApplyTx marks a message and runs work, in one transaction.
//
//   - true: committed; this call applied the effect.
//   - false without an error: the message was marked before, perhaps by a call that this one waited for. work did not
//     run.
//   - The error of work, wrapped: rolled back, with the mark. The message may be applied again.
//   - Any other error: see [model.OutcomeOf]. If the reply to the commit was lost, the outcome is Unknown: call again,
//     and the mark decides.
//
// The mark is written first and locks its key. So of several concurrent calls one runs work, and the others wait. If it
// rolls back, one of the others runs work. Options.CommitIdleTimeout limits how long a worker that vanished in work can block
// them.
//
// A duplicate causes no error in the server, so it does not abort the transaction. The isolation level is READ
// COMMITTED, whatever the session's default is, so there are no serialization failures.
//
// work follows the rules of [Store.CommitTx]. The call takes one round trip to begin and to write the mark, those of
// work, and one to commit. A duplicate takes two: the second one ends the transaction.
func (i *Inbox) ApplyTx(ctx context.Context, consumer, messageID string, now time.Time, work func(pgx.Tx) error) (applied bool, err error) {
	const op = "apply"
	if work == nil {
		return false, refused(op, errors.New("no function to apply"))
	}
	return i.apply(ctx, op, consumer, messageID, now, work)
}

// ApplyOnce is [Inbox.ApplyTx] with one row of the ledger as the business write; see [model.Inbox].
func (i *Inbox) ApplyOnce(ctx context.Context, consumer, messageID string, now time.Time, effect model.Effect) (applied bool, err error) {
	const op = "apply once"
	if err := checkEffect(effect); err != nil {
		return false, refused(op, err)
	}
	return i.apply(ctx, op, consumer, messageID, now, insertEffect(ctx, i.sql[ledgerSQL], consumer, messageID, effect))
}

func (i *Inbox) apply(ctx context.Context, op, consumer, messageID string, now time.Time, work func(pgx.Tx) error) (bool, error) {
	if err := checkKeyAndNow(consumer, messageID, now); err != nil {
		return false, refused(op, err)
	}
	conn, err := i.pool.Acquire(ctx)
	if err != nil {
		return false, notSent(op, err)
	}
	defer conn.Release()

	batch := newTxBatch(beginSQL)
	batch.Queue(i.sql[markSQL], consumer, messageID, micros(now), i.opts.idleTimeout())
	results, tx := sendTxBatch(ctx, conn.Conn(), batch)
	defer rollBack(ctx, tx)
	fresh, err := readMark(results)
	if err != nil {
		// No commit was sent, so the transaction has no effect, even if the connection was lost.
		return false, model.NoEffect(failed(op, err))
	}
	if !fresh {
		return false, nil
	}
	if err := i.commitWith(ctx, op, conn.Conn(), tx, work); err != nil {
		return false, err
	}
	return true, nil
}

func readMark(results pgx.BatchResults) (fresh bool, err error) {
	var idle string
	if _, err = results.Exec(); err == nil {
		err = results.QueryRow().Scan(&idle, &fresh)
	}
	if closing := results.Close(); err == nil {
		err = closing
	}
	return fresh, err
}

// Prune removes the marks of messages that were applied earlier than before; see [model.Inbox]. A message whose mark
// was removed is applied again if it is redelivered. So before must lie further back than the broker's latest
// redelivery.
//
// Batches and the count are those of [Store.Prune]. A mark that was made after the call began is left to the next call.
func (i *Inbox) Prune(ctx context.Context, before time.Time) (int, error) {
	return i.prune(ctx, i.sql[pruneInboxSQL], i.opts.Inbox, before)
}

// Lookup reads a mark without changing it; see [model.Reader]. The record is DONE, and its UpdatedAt is the now of the
// call that applied the message.
func (i *Inbox) Lookup(ctx context.Context, consumer, messageID string) (model.Record, bool, error) {
	const op = "lookup"
	if err := checkKey(consumer, messageID); err != nil {
		return model.Record{}, false, refused(op, err)
	}
	conn, err := i.pool.Acquire(ctx)
	if err != nil {
		return model.Record{}, false, notSent(op, err)
	}
	defer conn.Release()
	var appliedAt time.Time
	err = conn.QueryRow(ctx, i.sql[lookupMarkSQL], consumer, messageID).Scan(&appliedAt)
	if errors.Is(err, pgx.ErrNoRows) {
		return model.Record{}, false, nil
	}
	if err != nil {
		return model.Record{}, false, failed(op, err)
	}
	return model.Record{State: model.Done, UpdatedAt: appliedAt.UTC()}, true, nil
}

// Warm is [Store.Warm] for the inbox's statements.
func (i *Inbox) Warm(ctx context.Context) error { return i.warm(ctx) }

// Close ends the pool if OpenInbox made it, and waits for calls in flight. It leaves a caller's pool open. Close may be
// called more than once.
func (i *Inbox) Close() { i.close() }

func inboxStatements(o Options) statements {
	return render(o.names(), beginSQL, markSQL, ledgerSQL, lookupMarkSQL, pruneInboxSQL)
}

// markSQL sets the transaction's idle timeout and returns whether the mark is new. It waits for an uncommitted mark of
// the same key. It uses "do nothing", because a failed insert would abort the transaction.
const markSQL = `with fresh as (
	insert into {inbox} (consumer, message_id, applied_at)
	values ($1::text, $2::text, $3::timestamptz)
	on conflict (consumer, message_id) do nothing
	returning 1
)
select set_config('idle_in_transaction_session_timeout', $4::text, true), exists (select from fresh)`

const lookupMarkSQL = `select r.applied_at from {inbox} r where r.consumer = $1::text and r.message_id = $2::text`

// pruneInboxSQL is pruneSQL for marks. It needs no second check of a locked row, because a mark never changes.
const pruneInboxSQL = `with horizon as materialized (
	select coalesce($2::bigint, pg_sequence_last_value(pg_get_serial_sequence($3::text, 'seq')::regclass),
		9223372036854775807) as seq
), old as materialized (
	select r.consumer, r.message_id, r.seq
	from {inbox} r
	where r.applied_at < $1::timestamptz and r.seq <= (select h.seq from horizon h)
	order by r.applied_at, r.seq
	limit {batch}
	for update
), gone as (
	delete from {inbox} r using old
	where r.consumer = old.consumer and r.message_id = old.message_id and r.seq = old.seq
	returning 1
)
select (select count(*) from old), (select count(*) from gone), (select h.seq from horizon h)`
