package postgres

import (
	"context"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// adaptToPooler makes a pool work behind a pooler such as pgbouncer. There each transaction may get another session, which lacks the
// prepared statements. A pooler gives itself away by the process id that it invents for its clients. Call it after lookInsteadOfPing.
func adaptToPooler(config *pgxpool.Config) {
	if mode := config.ConnConfig.DefaultQueryExecMode; mode == pgx.QueryExecModeExec || mode == pgx.QueryExecModeSimpleProtocol {
		return
	}
	var direct, pooled atomic.Bool
	afterConnect, usable := config.AfterConnect, config.PrepareConn
	config.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		if pooled.Load() {
			c.DefaultQueryExecMode = pgx.QueryExecModeExec
		}
		return nil
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if !direct.Load() && conn.Config().DefaultQueryExecMode != pgx.QueryExecModeExec {
			var pid uint32
			if err := conn.QueryRow(ctx, "select pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid); err != nil {
				return err
			}
			if pid != conn.PgConn().PID() {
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
		return usable(ctx, conn)
	}
}
