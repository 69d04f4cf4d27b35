// Package timeouts holds the kit's timeouts against those of each supported driver. It is a package of its own, because a test that
// links lib/pq has to name its driver.
package timeouts

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/lib/pq"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/mariadbserver"
	"github.com/effectonce/effectonce/adapters/backend/pgserver"
	"github.com/effectonce/effectonce/adapters/backend/redisserver"
	_ "github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

const (
	schema  = `CREATE TABLE visits (id varchar(200))`
	timeout = 300 * time.Millisecond
)

// kind is what code can find out about an error without reading its text.
type kind struct {
	isDeadline, isNetTimeout bool
	sqlState                 string
}

func kindOf(err error) (k kind) {
	k.isDeadline = errors.Is(err, context.DeadlineExceeded)
	if ofNetwork, isNet := errors.AsType[net.Error](err); isNet {
		k.isNetTimeout = ofNetwork.Timeout()
	}
	var ofServer interface{ SQLState() string }
	if errors.As(err, &ofServer) {
		k.sqlState = ofServer.SQLState()
	}
	return k
}

// request sends one request to the server.
type request func(context.Context) error

// withDeadline ignores the end of the caller's context, so that only the request can time out.
func withDeadline(send request) request { return within(timeout, send) }

func within(limit time.Duration, send request) request {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
		defer cancel()
		return send(ctx)
	}
}

func executing(db *sql.DB, statement string) request {
	return func(ctx context.Context) error {
		_, err := db.ExecContext(ctx, statement)
		return err
	}
}

func executingInPool(pool *pgxpool.Pool, statement string) request {
	return func(ctx context.Context) error {
		_, err := pool.Exec(ctx, statement)
		return err
	}
}

// wantInjected runs the kit on a handler with one request. The kit has to show it the error of each slow request.
func wantInjected[DB any](t *testing.T, db scenarios.Database[DB], quick func(DB) request, slow ...request) {
	t.Helper()
	var mu sync.Mutex
	injected := map[kind]bool{}
	h := db.Handler(func(client DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			if err := quick(client)(context.WithoutCancel(ctx)); err != nil {
				mu.Lock()
				defer mu.Unlock()
				injected[kindOf(err)] = true
				return err
			}
			return m.WithKey(m.ID).Apply(ctx)
		}
	})
	scenarios.Test(t, h, scenarios.Only(scenarios.Handwritten))
	for _, send := range slow {
		err := send(t.Context())
		if k := kindOf(err); k == (kind{}) || !injected[k] {
			t.Errorf("a slow server gives %q, which is %+v; the kit has given %+v", err, k, slices.Collect(maps.Keys(injected)))
		}
	}
}

func TestPostgres(t *testing.T) {
	const (
		update    = `UPDATE visits SET id = 'a'`
		sleep     = `SELECT pg_sleep(5)`
		cancelled = `SET statement_timeout = 100; ` + sleep
	)
	db := pgtest.Database[*sql.DB](t, schema)
	server := scenarios.Must(pgserver.Open(t.Context(), pgserver.Options{}))
	defer server.Close()
	for driver, db := range map[string]scenarios.Database[*sql.DB]{"pgx": pgtest.WithPgx(db), "postgres": pgtest.WithDriver(db, pq.NewConnector)} {
		t.Run(driver, func(t *testing.T) {
			bare := scenarios.Must(sql.Open(driver, server.DSN()))
			defer bare.Close()
			quick := func(db *sql.DB) request { return withDeadline(executing(db, update)) }
			wantInjected(t, db, quick, withDeadline(executing(bare, sleep)), executing(bare, cancelled))
		})
	}
	t.Run("pgxpool", func(t *testing.T) {
		bare := scenarios.Must(pgxpool.New(t.Context(), server.DSN()))
		defer bare.Close()
		quick := func(pool *pgxpool.Pool) request { return withDeadline(executingInPool(pool, update)) }
		wantInjected(t, pgtest.Database[*pgxpool.Pool](t, schema), quick, withDeadline(executingInPool(bare, sleep)), executingInPool(bare, cancelled))
	})
}

func TestMariaDB(t *testing.T) {
	db := mariadbtest.Database[*sql.DB](t, schema)
	server := scenarios.Must(mariadbserver.Open(t.Context(), mariadbserver.Options{}))
	defer server.Close()
	bare := scenarios.Must(sql.Open("mysql", server.DSN()))
	defer bare.Close()
	for _, limit := range []time.Duration{timeout, time.Minute} { // the kit waits only for the first one
		quick := func(db *sql.DB) request { return within(limit, executing(db, `UPDATE visits SET id = 'a'`)) }
		wantInjected(t, db, quick, withDeadline(executing(bare, `SELECT SLEEP(5)`)))
	}
}

func TestRedis(t *testing.T) {
	db := redistest.Database(t)
	server := scenarios.Must(redisserver.Open(t.Context(), redisserver.Options{}))
	defer server.Close()
	options := scenarios.Must(redis.ParseURL(server.DSN()))
	options.ReadTimeout = timeout
	bare := redis.NewClient(options)
	defer bare.Close()
	quick := func(client *redis.Client) request {
		return func(ctx context.Context) error { return client.Incr(ctx, "visits").Err() }
	}
	blocks := func(ctx context.Context) error { return bare.Do(ctx, "BLPOP", "effectonce-no-such-list", 5).Err() }
	wantInjected(t, db, quick, blocks, withDeadline(blocks))
}
