package postgres

import (
	"context"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// defaultDescriptionCache is pgx's default for description_cache_capacity.
const defaultDescriptionCache = 512

// adaptToPooler makes a pool work behind a pooler such as pgbouncer. There each transaction may get another session, which
// lacks the prepared statements. So the pool switches to cache_describe once it has detected a pooler. Call it after
// lookInsteadOfPing.
//
// The mode also applies to the user's statements in CommitTx and ApplyTx, so it must encode arguments as pgx's default does.
// The mode exec does not: it guesses a parameter's type from the Go value, and writes a []byte as hex into a text column.
func adaptToPooler(config *pgxpool.Config) {
	mode := config.ConnConfig.DefaultQueryExecMode
	if mode == pgx.QueryExecModeExec || mode == pgx.QueryExecModeSimpleProtocol {
		return // the user has chosen a mode that keeps no prepared statements
	}
	var direct, pooled atomic.Bool // what a new connection has found
	afterConnect := config.AfterConnect
	prepareConn := config.PrepareConn
	config.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		if pooled.Load() {
			useCacheDescribe(c)
		}
		return nil
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if !direct.Load() && !usesCacheDescribe(conn.Config()) {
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

// useCacheDescribe also turns on the cache that the mode needs, because a DSN for a pooler often turns pgx's caches off.
func useCacheDescribe(c *pgx.ConnConfig) {
	c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	if c.DescriptionCacheCapacity <= 0 {
		c.DescriptionCacheCapacity = defaultDescriptionCache
	}
}

func usesCacheDescribe(c *pgx.ConnConfig) bool {
	return c.DefaultQueryExecMode == pgx.QueryExecModeCacheDescribe && c.DescriptionCacheCapacity > 0
}

// isBehindPooler compares the session's process id with the one from the login. A pooler invents the latter.
func isBehindPooler(ctx context.Context, conn *pgx.Conn) (bool, error) {
	var pid uint32
	if err := conn.QueryRow(ctx, "select pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid); err != nil {
		return false, err
	}
	return pid != conn.PgConn().PID(), nil
}
