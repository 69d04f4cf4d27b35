// Package sqlitetest tests a dedup store, an inbox, a wrapper or a handler on SQLite, on real files and with your own driver:
//
//	scenarios.Test(t, sqlitetest.Database(t, "sqlite3", "app.db?_journal_mode=WAL", schema).Store(func(db *sql.DB) scenarios.Store {
//		…
//	}))
//
// The kit puts the statements of two workers in each order, fails statements and commits with SQLITE_FULL and SQLITE_BUSY, crashes
// workers, and ages the data. A file has no network, so no request is lost.
//
// Your code has to use the pool that it gets. The kit waits for locks in place of SQLite's busy handler, for as long as your
// busy_timeout says. It reads the rows of a query at once, and sql.Conn.Raw does not reach the driver's connection.
package sqlitetest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlite"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// Database returns a database on which each worker opens the file itself, as several processes do.
//
// driver is the name under which your test has registered it, such as "sqlite3" or "sqlite". dsn is that of production. The kit
// keeps its parameters, and never opens its path: each plan gets a new file in a temporary folder. schema runs in each of them. It
// may be empty if the store makes its own tables. Its Down sections are skipped. Its pragmas for a connection, such as
// foreign_keys, reach each worker, unless the DSN sets them. Production needs them in the DSN.
//
// The result takes a Store, a Handler or a Service, with seeds and watches. It takes no loop and no relay.
func Database(t testing.TB, driver, dsn, schema string) scenarios.Database[*sql.DB] {
	t.Helper()
	all := newFiles(t, driver, dsn, schema)
	steps, err := sqlite.ListenForSteps()
	if err != nil {
		t.Fatal("sqlitetest: ", err)
	}
	t.Cleanup(func() { _ = steps.Close() })
	server := all.server()
	server.Control = func(context.Context, string) error { return nil } // no server can be slow
	server.Settled = all.settled
	connect := func(alive context.Context, f *file, proxy string) *sql.DB {
		db := f.OpenWithSteps(steps, instance.Watch(alive, new(net.Dialer).DialContext), proxy)
		context.AfterFunc(alive, func() { _ = db.Close() })
		return db
	}
	d := all.database(server, connect)
	d.Connect = func(alive context.Context, namespace string, addrs []string) (*sql.DB, error) {
		return connect(alive, all.Get(namespace), addrs[0]), nil
	}
	d.Upstreams = []string{steps.Addr()}
	return d
}

// OneProcess is [Database] for a service that never runs twice, not even during a deployment. All workers share one store and one
// pool, so the store may lock in memory. Their calls race in lockstep, and a failure shows no statements.
//
// It is only for a store. For a handler, use [Database] with scenarios.OneInstance.
func OneProcess(t testing.TB, driver, dsn, schema string) scenarios.Database[*sql.DB] {
	t.Helper()
	all := newFiles(t, driver, dsn, schema)
	server := all.server()
	server.Gaps = append(server.Gaps, "a second process on the file, a restart, and a crash inside a call: the test uses sqlitetest.OneProcess")
	return all.database(server, func(_ context.Context, f *file, _ string) *sql.DB { return f.shared })
}

func (all *files) database(server adapters.StoreServer, connect func(alive context.Context, f *file, proxy string) *sql.DB) scenarios.Database[*sql.DB] {
	return scenarios.Database[*sql.DB]{
		Prepare: all.create,
		Drop:    all.remove,
		Effects: all.effects,
		EffectStatement: func(_, messageID, effectID string) string {
			return fmt.Sprintf("INSERT INTO %s VALUES ('%s', '%s')", effectsTable, messageID, effectID)
		},
		Data: []adapters.Data{{
			IsFile:    true,
			Age:       all.age,
			Save:      all.save,
			Query:     all.query,
			Write:     all.write,
			Respell:   sqlscript.SQLite.Respell,
			Checksums: all.checksums,
			Table:     all.table,
			Quote:     quote,
			Blockers: func(_ context.Context, namespace string, session uint32) ([]uint32, error) {
				return all.Get(namespace).Blockers(session), nil
			},
		}},
		Connect: func(context.Context, string, []string) (*sql.DB, error) {
			return nil, errors.New("sqlitetest.OneProcess is for stores: test a handler with sqlitetest.Database and scenarios.OneInstance")
		},
		ForStore: func(d *scenarios.Database[*sql.DB], retries int) (adapters.StoreServer, error) {
			d.Connect = func(alive context.Context, namespace string, addrs []string) (*sql.DB, error) {
				return connect(alive, all.Get(namespace), addrs[0]), nil
			}
			_, err := sqlstore.Retries(retries)
			return server, err
		},
	}
}

func (all *files) server() adapters.StoreServer {
	return adapters.StoreServer{
		File:     func(namespace string) adapters.File { return all.Get(namespace) },
		Size:     all.countRows,
		AgeTexts: ageing.WithTexts(all.age),
		Gaps: []string{
			"a power cut: the kit turns synchronous off",
			"rows that stay open and keep their lock: the kit reads the rows of a query at once",
		},
	}
}
