package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// newTxBatch returns a batch whose first statement begins a transaction, which saves a round trip.
func newTxBatch(begin string) *pgx.Batch {
	batch := &pgx.Batch{}
	if beginner, ok := any(batch).(interface{ BeginTx(pgx.TxOptions) }); ok { // since pgx v5.12
		beginner.BeginTx(pgx.TxOptions{BeginQuery: begin})
	} else {
		batch.Queue(begin)
	}
	return batch
}

// sendTxBatch sends a batch from newTxBatch. Close the results before you use the transaction.
func sendTxBatch(ctx context.Context, conn *pgx.Conn, batch *pgx.Batch) (pgx.BatchResults, pgx.Tx) {
	results := conn.SendBatch(ctx, batch)
	if begun, ok := results.(interface{ Tx() pgx.Tx }); ok {
		return results, begun.Tx()
	}
	return results, &batchTx{conn: conn}
}

// batchTx is the transaction that a batch has begun. pgx before v5.12 has no pgx.Tx for it.
type batchTx struct {
	conn    *pgx.Conn
	ended   bool   // the connection may be back in the pool
	adopted pgx.Tx // see adopt
}

func (t *batchTx) Commit(ctx context.Context) error {
	tag, err := t.end(ctx, "commit")
	if err == nil && tag.String() == "ROLLBACK" {
		return pgx.ErrTxCommitRollback
	}
	return err
}

func (t *batchTx) Rollback(ctx context.Context) error {
	_, err := t.end(ctx, "rollback")
	return err
}

// end leaves the cleanup after an error to the pool, which closes a connection that is still in a transaction.
func (t *batchTx) end(ctx context.Context, statement string) (pgconn.CommandTag, error) {
	const idle = 'I' // the status outside of a transaction
	isOpen := !t.ended && t.conn.PgConn().TxStatus() != idle
	t.ended = true
	if !isOpen {
		return pgconn.CommandTag{}, pgx.ErrTxClosed
	}
	return t.conn.Exec(ctx, statement)
}

// adopt returns pgx's own handle of the open transaction. Its first call costs a round trip, for an empty statement.
func (t *batchTx) adopt(ctx context.Context) (_ pgx.Tx, err error) {
	if t.ended {
		return nil, pgx.ErrTxClosed
	}
	if t.adopted == nil {
		t.adopted, err = t.conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: ";"})
	}
	return t.adopted, err
}

func (t *batchTx) Begin(ctx context.Context) (pgx.Tx, error) {
	tx, err := t.adopt(ctx)
	if err != nil {
		return nil, err
	}
	return savepoint{tx}.Begin(ctx)
}

// savepoint is a transaction inside a [batchTx].
type savepoint struct{ pgx.Tx }

func (s savepoint) Begin(ctx context.Context) (pgx.Tx, error) {
	inner, err := s.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return savepoint{inner}, nil
}

func (s savepoint) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	tag, err := s.Tx.Exec(ctx, sql, args...)
	if err != nil {
		evictStatement(ctx, s, sql, args)
	}
	return tag, err
}

// evictStatement removes a failed statement from pgx's caches, because the type of a column may have changed. Before v5.8, only a
// failed Query does that. This one sends nothing, because its context has ended.
func evictStatement(ctx context.Context, tx pgx.Tx, sql string, args []any) {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	rows, _ := tx.Query(ended, sql, args...)
	rows.Close()
}

// LargeObjects panics if the connection is lost, because pgx offers no way to return the error.
func (t *batchTx) LargeObjects() pgx.LargeObjects {
	ctx, cancel := context.WithTimeout(context.Background(), rollbackWait)
	defer cancel()
	tx, err := t.adopt(ctx)
	if err != nil {
		panic(fmt.Errorf("postgres: large objects: %w", err))
	}
	return tx.LargeObjects()
}

func (t *batchTx) Conn() *pgx.Conn { return t.conn }

func (t *batchTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	if t.ended {
		return pgconn.CommandTag{}, pgx.ErrTxClosed
	}
	tag, err := t.conn.Exec(ctx, sql, args...)
	if err != nil {
		evictStatement(ctx, t, sql, args)
	}
	return tag, err
}

func (t *batchTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if t.ended {
		return endedRows{}, pgx.ErrTxClosed
	}
	return t.conn.Query(ctx, sql, args...)
}

func (t *batchTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	if t.ended {
		return endedRows{}
	}
	return t.conn.QueryRow(ctx, sql, args...)
}

func (t *batchTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	if t.ended {
		return endedBatch{}
	}
	return t.conn.SendBatch(ctx, batch)
}

func (t *batchTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	if t.ended {
		return nil, pgx.ErrTxClosed
	}
	return t.conn.Prepare(ctx, name, sql)
}

func (t *batchTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	if t.ended {
		return 0, pgx.ErrTxClosed
	}
	return t.conn.CopyFrom(ctx, table, columns, rows)
}

// endedRows and endedBatch embed their interfaces, because later versions of pgx add methods.
type (
	endedRows  struct{ pgx.Rows }
	endedBatch struct{ pgx.BatchResults }
)

func (endedRows) Next() bool        { return false }
func (endedRows) Scan(...any) error { return pgx.ErrTxClosed }
func (endedRows) Err() error        { return pgx.ErrTxClosed }
func (endedRows) Close()            {}

func (endedBatch) Exec() (pgconn.CommandTag, error) { return pgconn.CommandTag{}, pgx.ErrTxClosed }
func (endedBatch) Query() (pgx.Rows, error)         { return endedRows{}, pgx.ErrTxClosed }
func (endedBatch) QueryRow() pgx.Row                { return endedRows{} }
func (endedBatch) Close() error                     { return pgx.ErrTxClosed }
