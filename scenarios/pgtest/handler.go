// Package pgtest brings Postgres to the test of a handler, a loop, a relay or a store. It finds or starts a server, applies
// your schema, and gives each worker its own connections. [scenarios.Test] shows the whole test of a handler.
//
// The method Store tests a dedup store. [scenarios.Store] lists the four kinds:
//
//	func TestInbox(t *testing.T) {
//		db := pgtest.Database[*pgxpool.Pool](t, "CREATE TABLE inbox (key text PRIMARY KEY)")
//		scenarios.Test(t, db.Store(func(pool *pgxpool.Pool) scenarios.Store {
//			return scenarios.Inbox{
//				Once: func(ctx context.Context, c scenarios.Call) (applied bool, err error) {
//					err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
//						result, err := tx.Exec(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", c.Key())
//						if err != nil || result.RowsAffected() == 0 {
//							return err // nil for a duplicate
//						}
//						applied = true
//						return c.ApplyTx(ctx, tx) // in place of the handler's work
//					})
//					return applied, err
//				},
//				Forever: true,
//			}
//		}))
//	}
//
// A *sql.DB runs on pgx. If your service uses lib/pq or another driver, name it with [WithDriver].
//
// # On an existing server
//
// The test gets a new database and keeps the rights of the DSN. In a file, CREATE DATABASE, ALTER DATABASE and \connect mean
// that database. Roles and other databases belong to the whole server, so the kit compares them before each commit of a
// migration.
//
//   - A change to an existing role, database or tablespace is refused, also in a DO block, function or procedure. COMMIT in
//     such a body does nothing, and ROLLBACK there is refused.
//   - Tests share the roles that their migrations create, and may grant them to and from existing roles. The last test drops them.
//     A change to such a role is committed at once, so that other tests need not wait.
//   - The kit does not check the handler, the tables of another database that a tool connects to, or what no transaction
//     undoes, such as dblink and replication slots.
//
// # A large database
//
// To restore a large database quickly, the kit adds the trigger effectonce_undo to each table if it is a superuser. Your code can
// see that trigger in the catalog.
package pgtest

import (
	"context"
	"database/sql"
	"io/fs"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/backend/pgserver"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// server is the pool for all tests of the process. Its servers end with the process, even if that is killed.
var server = pgserver.Pool()

// Handler is short for [Database] and its method Handler.
func Handler[DB *sql.DB | *pgxpool.Pool | string | scenarios.Address](t testing.TB, schema string, open func(DB) scenarios.Handler) scenarios.Harness {
	t.Helper()
	return Database[DB](t, schema).Handler(open)
}

// Database finds or starts Postgres, and applies schema to a new database, like a file of [FromFiles]. The server is the one that
// EFFECTONCE_POSTGRES_DSN names, a private process or a container. Without a server it fails the test.
//
// Each worker gets an open *sql.DB or *pgxpool.Pool. For other drivers, it gets a connection string or a [scenarios.Address].
func Database[DB *sql.DB | *pgxpool.Pool | string | scenarios.Address](t testing.TB, schema string) scenarios.Database[DB] {
	t.Helper()
	return newDatabase[DB](t, schemaOf(sqlscript.File{Name: "schema", Text: schema}), nil)
}

// FromFiles is [Database] with a folder of migrations:
//
//	pgtest.FromFiles[*sql.DB](t, os.DirFS("../migrations")).Handler(open)
//
// It applies the *.sql files in the order of their numbers, without down files and Down sections. If the folder has none, it looks
// below, so an embed.FS works as it is. They may have 256 MiB together. If it skips a numbered file, such as a migration in Go, the
// test is inconclusive.
//
// Dumps of pg_dump work. A role that a file needs is created.
//
// FromFiles knows the conventions of goose, golang-migrate, dbmate, sql-migrate, tern, node-pg-migrate, Atlas and Flyway:
//
//   - down files and folders in upper or lower case, Down sections, and marks for a file without a transaction
//   - Flyway's subfolders, unless they repeat a version
//   - Flyway's last baseline, and the last checkpoint of Atlas
//   - the version table of goose, golang-migrate, dbmate or Flyway, if a file names that table. The table stays empty
func FromFiles[DB *sql.DB | *pgxpool.Pool | string | scenarios.Address](t testing.TB, folder fs.FS) scenarios.Database[DB] {
	t.Helper()
	read, err := sqlscript.Read(folder)
	if err != nil {
		t.Fatal("pgtest: read the migrations:", err)
	}
	return newDatabase[DB](t, schemaOf(read.Files...), read)
}

// Migrated is [Database] with the team's own migration tool. The kit calls migrate for each new, empty database.
// The DSN is a URL. It leads through a proxy on this machine, which keeps the tool from changing the rest of an existing server.
// processtest.Migrate turns a command into migrate.
func Migrated[DB *sql.DB | *pgxpool.Pool | string | scenarios.Address](t testing.TB, migrate func(ctx context.Context, dsn string) error) scenarios.Database[DB] {
	t.Helper()
	var one sync.Mutex // migration tools have global state
	return newDatabase[DB](t, func(ctx context.Context, g *guard) error {
		one.Lock()
		defer one.Unlock()
		config, err := g.listen()
		if err != nil {
			return err
		}
		return migrate(address.WithMigration(ctx, addressOf(config)), dsnOf(config))
	}, nil)
}

func newDatabase[DB *sql.DB | *pgxpool.Pool | string | scenarios.Address](t testing.TB, schema schema, folder *sqlscript.Folder) scenarios.Database[DB] {
	t.Helper()
	s := server.Take(t)
	d := &databases{dsn: s.DSN(), schema: schema, folder: folder, byName: map[string]*database{}, guards: map[string]context.CancelFunc{}}
	if s.Kill != nil {
		d.retire = s.Retire
	}
	notice := newLibpqNotice(t)
	return scenarios.Database[DB]{
		Upstreams: []string{s.Addr}, Prepare: interference.On(s.Version, s.Prepare(d.create)), Drop: s.Drop(d.drop), Effects: d.effects, EffectStatement: effectStatement,
		Data:   []adapters.Data{{Blockers: d.blockers, Age: d.age, Save: d.save, Reusable: d.reusable, Query: d.query, Write: d.write, Checksums: d.checksums, Table: d.table, ListIndirect: listIndirect, Quote: quote, SetTimeZone: d.setTimeZone}},
		Server: s.Faults(d.disconnect),
		Connect: func(alive context.Context, namespace string, addrs []string) (db DB, err error) {
			config, err := d.configOf(namespace, addrs[0])
			if err != nil {
				return db, err
			}
			return connect[DB](alive, config, notice)
		},
		ForStore: func(db *scenarios.Database[DB], retries int) (adapters.StoreServer, error) {
			return forStore(t, db, d, s, s.Version, retries)
		},
	}
}

func connect[DB *sql.DB | *pgxpool.Pool | string | scenarios.Address](alive context.Context, config *pgx.ConnConfig, notice libpqNotice) (db DB, err error) {
	config.DialFunc = instance.Watch(alive, config.DialFunc)
	config.Tracer = beforeRequest{alive}
	switch to := any(&db).(type) {
	case **sql.DB:
		opened, err := openSQL(alive, config, notice)
		if err != nil {
			return db, err
		}
		context.AfterFunc(alive, func() { _ = opened.Close() })
		instance.WatchPool(alive, func() bool { return isExhausted(opened.Stats()) })
		*to = opened
	case **pgxpool.Pool:
		opened, err := newPool(alive, config)
		if err != nil {
			return db, err
		}
		context.AfterFunc(alive, opened.Close)
		instance.WatchPool(alive, func() bool { return opened.Stat().AcquiredConns() == opened.Stat().MaxConns() })
		*to = opened
	case *string:
		*to = dsnOf(config)
	case *scenarios.Address:
		address.ReportSettings(alive, config.RuntimeParams)
		*to = addressOf(config)
	}
	return db, nil
}

// isExhausted is false unless the code has limited the pool.
func isExhausted(pool sql.DBStats) bool {
	return pool.MaxOpenConnections > 0 && pool.InUse == pool.MaxOpenConnections
}
