package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
)

const (
	adminApplication = "effectonce-admin"
	adminConns       = 2
	// settlePoll is short, because a run waits for it after every fault. It is not shorter, because each query copies
	// the server's whole table of sessions. The server offers no event to wait for.
	settlePoll = 2 * time.Millisecond
)

// Admin creates, reads and drops the namespaces in which a Postgres store is tested. One Admin serves a whole test. Its
// methods are the functions that a scenarios.Harness takes. [Harness] fills them in.
//
// A namespace is a schema. Its name is also the application name of its workers' sessions.
//
// An Admin connects to the server itself, not through a proxy, and keeps its connections. If a call fails because the
// server was restarted, the next call uses a new connection. The methods may be called from several goroutines.
type Admin struct {
	pool *pgxpool.Pool
	dsn  string
}

// OpenAdmin makes an Admin. It sends nothing.
func OpenAdmin(ctx context.Context, dsn string) (*Admin, error) {
	config, err := parseDSN(dsn, "", adminApplication)
	if err != nil {
		return nil, fmt.Errorf("postgres: open admin: %w", err)
	}
	config.MaxConns, config.MinConns, config.MinIdleConns = adminConns, 0, 0
	lookInsteadOfPing(config)
	adaptToPooler(config)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, notSent("open admin", err)
	}
	return &Admin{pool: pool, dsn: dsn}, nil
}

// Close ends the Admin's connections.
func (a *Admin) Close() { a.pool.Close() }

// replaceDead closes all connections after an error that did not come from a running server. Otherwise each dead
// connection could fail one more call, because its socket may look alive.
func (a *Admin) replaceDead(err error) error {
	if err != nil && !rolledBack(err) {
		a.pool.Reset()
	}
	return err
}

// OpenWorker opens the store of one worker in a namespace. If addr is not empty, it dials that proxy instead of the
// DSN's server.
func OpenWorker(ctx context.Context, dsn, namespace, addr string) (*Store, error) {
	opts, err := namespaceOptions(namespace)
	if err != nil {
		return nil, err
	}
	return Open(ctx, dsn, OpenOptions{Options: opts, Addr: addr, ApplicationName: namespace})
}

// OpenInboxWorker is [OpenWorker] for an inbox.
func OpenInboxWorker(ctx context.Context, dsn, namespace, addr string) (*Inbox, error) {
	opts, err := namespaceOptions(namespace)
	if err != nil {
		return nil, err
	}
	return OpenInbox(ctx, dsn, OpenOptions{Options: opts, Addr: addr, ApplicationName: namespace})
}

// namespaceOptions checks that the namespace is valid as a schema and as an application name.
func namespaceOptions(namespace string) (Options, error) {
	if namespace == "" {
		return Options{}, errors.New("postgres: namespace is empty")
	}
	if err := checkApplication(namespace); err != nil {
		return Options{}, fmt.Errorf("postgres: namespace: %w", err)
	}
	opts := Options{Schema: namespace}
	return opts.withDefaults(), opts.Validate()
}

// Prepare creates the namespace: the schema with the store's table, the inbox and their common ledger.
func (a *Admin) Prepare(ctx context.Context, namespace string) error {
	opts, err := namespaceOptions(namespace)
	if err != nil {
		return err
	}
	store, err := New(a.pool, opts)
	if err != nil {
		return err
	}
	return a.replaceDead(store.Migrate(ctx))
}

// Drop removes the namespace with everything in it. It is no error if the namespace does not exist.
//
// Drop ends the namespace's sessions first. A crashed worker may have left a transaction open, and the server would
// keep its locks until it notices the crash.
func (a *Admin) Drop(ctx context.Context, namespace string) error {
	opts, err := namespaceOptions(namespace)
	if err != nil {
		return err
	}
	if err := a.EndSessions(ctx, namespace); err != nil {
		return err
	}
	_, err = a.pool.Exec(ctx, opts.names().Replace("drop schema if exists {schema} cascade"))
	return a.replaceDead(failed("drop", err))
}

// EndSessions ends every session of the namespace and returns when none is left. After it no earlier request can take
// effect, not even one that the server had not read yet. It is the strong form of Settled, for workers that are gone or
// can reconnect.
func (a *Admin) EndSessions(ctx context.Context, namespace string) error {
	const ended = `select count(pg_terminate_backend(pid)) from pg_stat_activity
		where application_name = $1::text and datname = current_database() and pid <> pg_backend_pid()`
	return a.awaitNone(ctx, "end sessions", namespace, ended)
}

// Settled returns when no session of the namespace executes a statement or has an open transaction. A session whose
// client is gone counts as long as it executes.
//
// An idle session may have received a request that it has not read yet. If that matters, close the workers' connections
// first or use [Admin.EndSessions].
func (a *Admin) Settled(ctx context.Context, namespace string) error {
	// The state of another role's session is null. Such a session counts as busy.
	const busy = `select count(*) from pg_stat_activity
		where application_name = $1::text and datname = current_database() and pid <> pg_backend_pid()
			and state is distinct from 'idle'`
	return a.awaitNone(ctx, "settled", namespace, busy)
}

// awaitNone repeats a query that counts sessions, until the count is zero or ctx ends.
func (a *Admin) awaitNone(ctx context.Context, op, namespace, count string) error {
	if _, err := namespaceOptions(namespace); err != nil {
		return err
	}
	tick := time.Tick(settlePoll)
	for {
		var left int
		if err := a.pool.QueryRow(ctx, count, namespace).Scan(&left); err != nil {
			return a.replaceDead(failed(op, err))
		}
		if left == 0 {
			return nil
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return fmt.Errorf("postgres: %s: %d sessions of %q are left: %w", op, left, namespace, ctx.Err())
		}
	}
}

// Blocked returns the server processes that hold a lock for which this one waits; none if it is not waiting.
func (a *Admin) Blocked(ctx context.Context, pid uint32) ([]uint32, error) {
	var by []uint32
	err := a.pool.QueryRow(ctx, "select pg_blocking_pids($1::int)::bigint[]", int32(pid)).Scan(&by)
	return by, a.replaceDead(failed("blocked", err))
}

// Effects reads the namespace's ledger, in no particular order. It contains the effects of the store, of the inbox and
// of [ExternalSystem].
func (a *Admin) Effects(ctx context.Context, namespace string) ([]model.Applied, error) {
	const op = "effects"
	opts, err := namespaceOptions(namespace)
	if err != nil {
		return nil, err
	}
	rows, err := a.pool.Query(ctx, opts.names().Replace("select consumer, message_id, effect_id, account, amount from {ledger}"))
	if err != nil {
		return nil, a.replaceDead(failed(op, err))
	}
	applied, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (a model.Applied, err error) {
		err = row.Scan(&a.Consumer, &a.MessageID, &a.Effect.ID, &a.Effect.Account, &a.Effect.Amount)
		return a, err
	})
	return applied, a.replaceDead(failed(op, err))
}

// ExternalSystem creates the tables for the namespace's external effects and opens them. The result is an [*ExternalSystem].
func (a *Admin) ExternalSystem(ctx context.Context, namespace string) (model.ExternalSystem, error) {
	if err := a.PrepareExternalSystem(ctx, namespace); err != nil {
		return nil, err
	}
	o, err := OpenExternalSystem(ctx, a.dsn, namespace, "")
	if err != nil {
		return nil, err
	}
	return o, nil
}

// Control connects to addr, or to the DSN's server if addr is empty, and runs one small statement. It always opens a
// new connection: an existing one would still answer when the server accepts no new ones.
func (a *Admin) Control(ctx context.Context, addr string) error {
	const op = "control"
	config, err := parseDSN(a.dsn, addr, adminApplication)
	if err != nil {
		return fmt.Errorf("postgres: %s: %w", op, err)
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return notSent(op, err)
	}
	defer closeConn(ctx, conn)
	_, err = conn.Exec(ctx, "select 1")
	return failed(op, err)
}

// closeConn closes the connection in order, even if ctx has ended, but waits no longer than rollbackWait.
func closeConn(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackWait)
	defer cancel()
	_ = conn.Close(ctx)
}
