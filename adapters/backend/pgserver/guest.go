package pgserver

import (
	"context"
	"errors"
	"hash/fnv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/namespaces"
)

// On an existing Postgres, the sign of life is an advisory lock. The server releases it when the connection ends; a stopped
// process keeps it. A run that connects without this package has no lock, so each guest also creates an empty schema, its
// marker. The schemas of a process are removed only if it has a marker and no lock.

// postgresGuest holds the lock of this process until leave.
type postgresGuest struct {
	config *pgx.ConnConfig
	marker string
	stop   context.CancelFunc
	left   chan struct{}
}

// visitPostgres makes this process a guest over this connection, and removes what killed runs left. The run goes on if that is
// impossible. It returns what to do at the end, and a note for the Description.
func visitPostgres(ctx context.Context, config *pgx.ConnConfig, conn *pgx.Conn) (leave func() error, note string) {
	ctx, cancel := context.WithTimeout(ctx, server.CleanupLimit)
	defer cancel()
	if server.IsWorkerProcess() {
		_ = conn.Close(ctx) // nothing depends on it any more
		return nil, ""
	}
	g := &postgresGuest{config: config, marker: namespaces.OfThisProcess() + server.MarkerName + server.NewGuestID(), left: make(chan struct{})}
	if err := g.arrive(ctx, conn); err != nil {
		_ = conn.Close(ctx)
		return nil, server.NoteRemoved(0, "schemas", server.WithoutSecrets(err, config.Password))
	}
	n, err := removeKilledRuns(ctx, conn)
	watch, stop := context.WithCancel(context.Background())
	g.stop = stop
	go g.keepLock(watch, conn)
	return g.leave, server.NoteRemoved(n, "schemas", server.WithoutSecrets(err, config.Password))
}

// lockOf returns the key of a process's advisory lock.
func lockOf(owner string) int64 {
	h := fnv.New64a()
	h.Write([]byte(owner))
	return int64(h.Sum64())
}

var errPooled = errors.New("a connection pooler hides which runs are alive")

func (g *postgresGuest) arrive(ctx context.Context, conn *pgx.Conn) error {
	var pid uint32
	if err := conn.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pid); err != nil {
		return err
	}
	if pid != conn.PgConn().PID() { // a pooler invents the number that it tells its clients
		return errPooled
	}
	if err := takeLock(ctx, conn); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "CREATE SCHEMA "+g.marker)
	return err
}

func takeLock(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, "SELECT pg_advisory_lock_shared($1)", lockOf(namespaces.OfThisProcess()))
	return err
}

// keepLock takes the lock again whenever the connection breaks. At the end it removes the marker.
func (g *postgresGuest) keepLock(ctx context.Context, conn *pgx.Conn) {
	defer close(g.left)
	for {
		for ctx.Err() == nil && !conn.IsClosed() {
			_, _ = conn.WaitForNotification(ctx) // none comes; an error means that the connection broke, or that ctx ended
		}
		if ctx.Err() != nil {
			g.removeMarker(conn)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(server.ReconnectEvery):
		}
		if again, err := pgx.ConnectConfig(ctx, g.config); err == nil {
			conn = again
			_ = takeLock(ctx, conn) // an error breaks the connection, or the server ends it
		}
	}
}

// removeMarker connects once more if the connection is broken. Leaving breaks it, too, if it interrupts [takeLock]. If the server
// does not answer, the next run removes the marker.
func (g *postgresGuest) removeMarker(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), server.LeaveLimit)
	defer cancel()
	dropAndClose := func(conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "DROP SCHEMA IF EXISTS "+g.marker)
		_ = conn.Close(ctx)
		return err
	}
	if dropAndClose(conn) == nil {
		return
	}
	if again, err := pgx.ConnectConfig(ctx, g.config); err == nil {
		_ = dropAndClose(again)
	}
}

func (g *postgresGuest) leave() error {
	g.stop()
	<-g.left
	return nil
}

// removeKilledRuns removes the schemas of processes that no longer give a sign of life, and returns their number.
func removeKilledRuns(ctx context.Context, conn *pgx.Conn) (removed int, err error) {
	rows, err := conn.Query(ctx, `SELECT nspname::text FROM pg_namespace WHERE nspname LIKE 'effectonce\_%' ORDER BY 1`)
	if err != nil {
		return 0, err
	}
	schemas, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return 0, err
	}
	locked := map[string]bool{}
	defer func() {
		_, unlocking := conn.Exec(ctx, "SELECT pg_advisory_unlock(key) FROM unnest($1::bigint[]) AS key", locksOf(locked))
		err = errors.Join(err, unlocking)
	}()
	for _, name := range schemas {
		owner := namespaces.Owner(name)
		if owner == "" || owner == namespaces.OfThisProcess() || !strings.HasPrefix(name, owner+server.MarkerName) || locked[owner] {
			continue
		}
		var free bool
		if err := conn.QueryRow(ctx, "SELECT pg_try_advisory_lock($1)", lockOf(owner)).Scan(&free); err != nil {
			return 0, err
		}
		if free {
			locked[owner] = true
		}
	}
	if len(locked) == 0 {
		return 0, nil
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(server.ReturnLimit):
	}
	for owner := range locked {
		alive, err := returned(ctx, conn, owner)
		if err != nil {
			return removed, err
		}
		if alive {
			continue
		}
		if err := dropDatabases(ctx, conn, owner); err != nil {
			return removed, err
		}
		n, err := dropSchemas(ctx, conn, owner, schemas)
		if removed += n; err != nil {
			return removed, err
		}
	}
	return removed, nil
}

func locksOf(owners map[string]bool) []int64 {
	keys := []int64{}
	for owner := range owners {
		keys = append(keys, lockOf(owner))
	}
	return keys
}

// returned reports whether a process is alive although its lock was free: its connection broke, and now it waits for the
// lock, or its workers have sessions.
func returned(ctx context.Context, conn *pgx.Conn, owner string) (alive bool, err error) {
	err = conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE starts_with(application_name, $1))
		OR EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted AND objsubid = 1
			AND (classid::bigint << 32) | objid::bigint = $2)`, owner, lockOf(owner)).Scan(&alive)
	return alive, err
}

// dropDatabases removes the databases of one process: each test of a message handler has its own.
func dropDatabases(ctx context.Context, conn *pgx.Conn, owner string) error {
	rows, err := conn.Query(ctx, "SELECT datname::text FROM pg_database WHERE starts_with(datname, $1)", owner)
	if err != nil {
		return err
	}
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	for _, name := range names {
		if _, dropping := conn.Exec(ctx, "DROP DATABASE IF EXISTS "+pgx.Identifier{name}.Sanitize()+" WITH (FORCE)"); dropping != nil {
			err = errors.Join(err, dropping)
		}
	}
	return err
}

// dropSchemas removes the schemas of one process. The markers come last: if this run is killed, too, the next one finds the
// rest by them.
func dropSchemas(ctx context.Context, conn *pgx.Conn, owner string, schemas []string) (removed int, err error) {
	for _, markers := range []bool{false, true} {
		for _, name := range schemas {
			if !strings.HasPrefix(name, owner) || strings.HasPrefix(name, owner+server.MarkerName) != markers {
				continue
			}
			if _, err := conn.Exec(ctx, "DROP SCHEMA IF EXISTS "+pgx.Identifier{name}.Sanitize()+" CASCADE"); err != nil {
				return removed, err
			}
			if !markers {
				removed++
			}
		}
	}
	return removed, nil
}
