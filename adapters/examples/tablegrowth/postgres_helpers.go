package tablegrowth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

// isolationSQL begins every batch. Under a stricter isolation level Postgres would answer contention with errors.
const isolationSQL = `set transaction_isolation = 'read committed'`

// runBatch sends a batch in one round trip and one transaction. read gets the results after that of isolationSQL.
func runBatch(ctx context.Context, pool *pgxpool.Pool, op string, batch *pgx.Batch, read func(pgx.BatchResults) error) error {
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return model.NoEffect(fmt.Errorf("tablegrowth: %s: no connection: %w", op, err))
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

func newBatch() *pgx.Batch {
	batch := &pgx.Batch{}
	batch.Queue(isolationSQL)
	return batch
}

// failed wraps the error of a call. It adds model.NoEffect if the error proves that nothing changed: either nothing was sent,
// or the server answered ERROR, which rolls back. Two errors look similar and prove nothing: a session can end with FATAL
// after its commit, and "conn closed" can also stand for a lost reply.
func failed(op string, err error) error {
	if err == nil {
		return nil
	}
	wrapped := fmt.Errorf("tablegrowth: %s: %w", op, err)
	var server *pgconn.PgError
	if errors.As(err, &server) && server.SeverityUnlocalized == "ERROR" ||
		pgconn.SafeToRetry(err) && !strings.Contains(err.Error(), "conn closed") {
		return model.NoEffect(wrapped)
	}
	return wrapped
}

// afterPartialPrune removes model.NoEffect from an error if an earlier part of the call removed records.
func afterPartialPrune(removed int, err error) error {
	if err == nil || removed == 0 || model.OutcomeOf(err) != model.NotApplied {
		return err
	}
	return fmt.Errorf("%v (after %d records were removed)", err, removed)
}

func refused(op string, why error) error {
	return fmt.Errorf("tablegrowth: %s: %w: %w", op, why, model.ErrRefused)
}

// tableName is the schema and name of a store's table.
type tableName struct{ schema, table string }

func tableNameOf(o postgres.Options) tableName {
	return tableName{cmp.Or(o.Schema, postgres.DefaultSchema), cmp.Or(o.Table, postgres.DefaultTable)}
}

// quoted returns the qualified name of the table, or of an object named after it with a suffix.
func (p tableName) quoted(suffix string) string {
	return pgx.Identifier{p.schema, p.table + suffix}.Sanitize()
}

// quoteLiteral quotes a text for SQL. It relies on standard_conforming_strings, which is on by default.
func quoteLiteral(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
