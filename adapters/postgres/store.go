package postgres

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
)

var (
	_ model.Store           = (*Store)(nil)
	_ model.Rebeginner      = (*Store)(nil)
	_ model.Fencer          = (*Store)(nil)
	_ model.EffectCommitter = (*Store)(nil)
	_ model.ResultKeeper    = (*Store)(nil)
	_ model.Releaser        = (*Store)(nil)
	_ model.Extender        = (*Store)(nil)
	_ model.DeadLetterer    = (*Store)(nil)
	_ model.Reader          = (*Store)(nil)
)

// Store is a handle on a dedup table. Its methods may be called from several goroutines and processes at once.
type Store struct {
	handle
}

// New makes a store over the caller's pool, which Close leaves open. It sends nothing.
func New(pool *pgxpool.Pool, opts Options) (*Store, error) {
	opts, err := checkNew(pool, opts)
	if err != nil {
		return nil, err
	}
	return &Store{handle: handle{pool: pool, opts: opts, sql: storeStatements(opts)}}, nil
}

// Warm prepares the store's statements and touches no data. After it, the first calls take one round trip each.
//
//   - In a pool that Open made, Warm opens all connections and prepares them.
//   - In a caller's pool, it prepares the idle connections, or one if none is idle.
func (s *Store) Warm(ctx context.Context) error { return s.warm(ctx) }

// Close ends the pool if Open made it, and waits for calls in flight. It leaves a caller's pool open. Close may be
// called more than once.
func (s *Store) Close() { s.close() }

// Lookup reads a record without changing it; see [model.Reader].
func (s *Store) Lookup(ctx context.Context, consumer, messageID string) (model.Record, bool, error) {
	const op = "lookup"
	if err := checkKey(consumer, messageID); err != nil {
		return model.Record{}, false, refused(op, err)
	}
	conn, err := s.pool.Acquire(ctx)
	if err != nil {
		return model.Record{}, false, notSent(op, err)
	}
	defer conn.Release()
	var found row
	err = found.scan(conn.QueryRow(ctx, s.sql[lookupSQL], consumer, messageID))
	if errors.Is(err, pgx.ErrNoRows) {
		return model.Record{}, false, nil
	}
	if err != nil {
		return model.Record{}, false, failed(op, err)
	}
	return found.record(), true, nil
}

// ServerTime returns the time of the server, for the loop of package consume.
func (s *Store) ServerTime(ctx context.Context) (time.Time, error) {
	var microseconds int64
	if err := s.pool.QueryRow(ctx, serverTimeSQL, pgx.QueryExecModeExec).Scan(&microseconds); err != nil {
		return time.Time{}, failed("server time", err)
	}
	return time.UnixMicro(microseconds), nil
}

// serverTimeSQL returns a number, because the text of a time depends on the session's DateStyle.
const serverTimeSQL = `select (extract(epoch from clock_timestamp()) * 1000000)::bigint`

const lookupSQL = `select false, r.state, r.attempts, r.lease_until, r.updated_at, r.token, coalesce(r.reason, ''), r.result
from {table} r
where r.consumer = $1::text and r.message_id = $2::text`

// row is a record as the statements return it.
type row struct {
	mine       bool // the caller owns the claim
	state      string
	attempts   int
	leaseUntil *time.Time
	updatedAt  time.Time
	token      int64
	reason     string
	result     []byte
}

func (r *row) scan(from pgx.Row) error {
	return from.Scan(&r.mine, &r.state, &r.attempts, &r.leaseUntil, &r.updatedAt, &r.token, &r.reason, &r.result)
}

func (r *row) record() model.Record {
	record := model.Record{
		State:     model.State(r.state),
		Attempts:  r.attempts,
		UpdatedAt: r.updatedAt.UTC(),
		Token:     strconv.FormatInt(r.token, 10),
		Reason:    r.reason,
		Result:    r.result,
	}
	if r.leaseUntil != nil {
		record.LeaseUntil = r.leaseUntil.UTC()
	}
	return record
}
