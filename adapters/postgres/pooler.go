package postgres

import (
	"context"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// adaptToPooler makes a pool work behind a pooler such as pgbouncer. There each transaction may get another session, which
// lacks the prepared statements. So the pool switches to a mode without them once it has detected a pooler. Call it after
// lookInsteadOfPing.
func adaptToPooler(config *pgxpool.Config) {
	mode := config.ConnConfig.DefaultQueryExecMode
	if mode == pgx.QueryExecModeExec || mode == pgx.QueryExecModeSimpleProtocol {
		return // these modes keep no prepared statements
	}
	var direct, pooled atomic.Bool // what a new connection has found
	afterConnect := config.AfterConnect
	prepareConn := config.PrepareConn
	config.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		if pooled.Load() {
			c.DefaultQueryExecMode = pgx.QueryExecModeExec
		}
		return nil
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if !direct.Load() && conn.Config().DefaultQueryExecMode != pgx.QueryExecModeExec {
			found, err := isBehindPooler(ctx, conn)
			if err != nil {
				return err
			}
			if found {
				pooled.Store(true)
				return conn.Close(ctx) // its mode is fixed, so the pool has to open another one
			}
			direct.Store(true)
		}
		if afterConnect == nil {
			return nil
		}
		return afterConnect(ctx, conn)
	}
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		if conn.IsClosed() {
			return false, nil
		}
		return prepareConn(ctx, conn)
	}
}

// isBehindPooler compares the session's process id with the one from the login. A pooler invents the latter.
func isBehindPooler(ctx context.Context, conn *pgx.Conn) (bool, error) {
	var pid uint32
	if err := conn.QueryRow(ctx, "select pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid); err != nil {
		return false, err
	}
	return pid != conn.PgConn().PID(), nil
}
