package orders

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ErrBusy says that another worker has the message.
var ErrBusy = errors.New("another worker has this message")

const locksSchema = `CREATE TABLE locks (id text PRIMARY KEY, status text NOT NULL, owner text NOT NULL, until timestamptz NOT NULL)`

// Locks claims messages in a table with a status column.
type Locks struct {
	DB    *pgxpool.Pool
	Lease time.Duration
	owner string
}

func NewLocks(db *pgxpool.Pool, lease time.Duration) *Locks { return &Locks{db, lease, rand.Text()} }

// Claim reports false if the message is done. It takes over the claim of a worker whose lease is over.
func (l *Locks) Claim(ctx context.Context, id string) (bool, error) {
	tag, err := l.DB.Exec(ctx, `INSERT INTO locks VALUES ($1, 'working', $2, now() + $3)
		ON CONFLICT (id) DO UPDATE SET owner = $2, until = now() + $3 WHERE locks.status = 'working' AND locks.until < now()`, id, l.owner, l.Lease)
	if err != nil || tag.RowsAffected() == 1 {
		return err == nil, err
	}
	var status string
	err = l.DB.QueryRow(ctx, `SELECT status FROM locks WHERE id = $1`, id).Scan(&status)
	if err == nil && status == "working" || errors.Is(err, pgx.ErrNoRows) { // released meanwhile
		err = ErrBusy
	}
	return false, err
}

// Complete marks the message as done, if the claim is still this worker's.
func (l *Locks) Complete(ctx context.Context, id string) error {
	tag, err := l.DB.Exec(context.WithoutCancel(ctx), `UPDATE locks SET status = 'done' WHERE id = $1 AND owner = $2`, id, l.owner)
	if err == nil && tag.RowsAffected() == 0 {
		err = ErrBusy
	}
	return err
}

// Release gives the claim back, if it is still this worker's.
func (l *Locks) Release(ctx context.Context, id string) error {
	_, err := l.DB.Exec(context.WithoutCancel(ctx), `DELETE FROM locks WHERE id = $1 AND owner = $2 AND status = 'working'`, id, l.owner)
	return err
}

// LockSession locks a message for this connection, until it unlocks the message or ends.
func LockSession(ctx context.Context, conn interface {
	QueryRow(context.Context, string, ...any) pgx.Row
}, id string) error {
	var locked bool
	err := conn.QueryRow(ctx, `SELECT pg_try_advisory_lock(hashtextextended($1, 0))`, id).Scan(&locked)
	if err == nil && !locked {
		err = ErrBusy
	}
	return err
}
