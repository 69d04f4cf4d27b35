package postgres

import (
	"context"
	"errors"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// handle is the common part of Store, Inbox and ExternalSystem: a pool, and the statements that its connections prepare.
type handle struct {
	pool  *pgxpool.Pool
	owned bool // Open made the pool, so Close ends it
	opts  Options
	sql   statements

	// warming allows one Warm at a time. Two could each hold half of the connections and wait for the other half.
	warming sync.Mutex
}

func checkNew(pool *pgxpool.Pool, opts Options) (Options, error) {
	if pool == nil {
		return opts, errors.New("postgres: new: no pool")
	}
	return opts.withDefaults(), opts.Validate()
}

// send runs one pipeline, whose first statement is isolationSQL. The server commits at the Sync, after all statements.
// So the results count only if Close returns no error.
func (h *handle) send(ctx context.Context, op string, batch *pgx.Batch, read func(pgx.BatchResults) error) error {
	conn, err := h.pool.Acquire(ctx)
	if err != nil {
		return notSent(op, err)
	}
	defer conn.Release()
	results := conn.SendBatch(ctx, batch)
	if _, err = results.Exec(); err == nil {
		err = read(results)
	}
	if closing := results.Close(); err == nil {
		err = closing
	}
	return failed(op, err)
}

func (h *handle) close() {
	if h.owned {
		h.pool.Close()
	}
}
