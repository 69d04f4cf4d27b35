// Package mariadbtest brings MariaDB or MySQL to the test of a handler, a loop, a relay or a store. It finds or starts a
// server, applies your schema, and gives each worker its own connections. [scenarios.Test] shows the whole test of a handler.
//
// # On an existing server
//
// The test gets a new database, and a user whose rights end there. "USE shop" means that database, and the server refuses
// shop.inbox and SET GLOBAL.
//
//   - The DSN needs CREATE USER and GRANT OPTION for that. Without them, the kit refuses a schema that visibly names a
//     database, and handlers and migration tools keep the rights of the DSN.
//   - With a binary log, the DSN also needs SUPER. The kit lends it to each statement of a migration that creates or drops a
//     trigger or function.
//
// On a private server or container, a schema may name a database. That database belongs to one run at a time; a second run gets
// the limited user.
//
// # MariaDB in place of MySQL
//
// MariaDB 10.11 lacks MySQL's collation utf8mb4_0900_ai_ci. From 11.6.2, MariaDB has innodb_snapshot_isolation=ON, which hides
// a lost update that MySQL has. To turn it off:
//
//   - On a private server or container, begin the schema with SET GLOBAL innodb_snapshot_isolation=OFF;. The kit then does not
//     crash that server.
//   - On an existing server, add ?innodb_snapshot_isolation=OFF to the DSN.
//
// # Deadlocks
//
// A deadlock can have another victim each time, so that a search cannot repeat its schedules. Insert the dedup record before any
// read that locks.
package mariadbtest

import (
	"context"
	"database/sql"
	"io/fs"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/backend/mariadbserver"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// server is the pool for all tests of the process. Its servers end with the process, even if that is killed.
var server = mariadbserver.Pool()

// Handler is short for [Database] and its method Handler.
func Handler[DB *sql.DB | string | scenarios.Address](t testing.TB, schema string, open func(DB) scenarios.Handler) scenarios.Harness {
	t.Helper()
	return Database[DB](t, schema).Handler(open)
}

// Database finds or starts MariaDB, and applies schema to a new database, like a file of [FromFiles]. The server is the one that
// EFFECTONCE_MARIADB_DSN names, a private process or a container. Without a server it fails the test.
//
// Each worker gets an open *sql.DB, a [scenarios.Address], or a connection string for go-sql-driver.
func Database[DB *sql.DB | string | scenarios.Address](t testing.TB, schema string) scenarios.Database[DB] {
	t.Helper()
	return newDatabase[DB](t, schemaOf(sqlscript.File{Name: "schema", Text: schema}))
}

// FromFiles is [Database] with a folder of migrations:
//
//	mariadbtest.FromFiles[*sql.DB](t, os.DirFS("../migrations")).Handler(open)
//
// It chooses and orders the files as pgtest.FromFiles does.
//
// Dumps and DELIMITER work. The database that a file uses is the test's. On an existing server, statements about users and rights
// are left out.
func FromFiles[DB *sql.DB | string | scenarios.Address](t testing.TB, folder fs.FS) scenarios.Database[DB] {
	t.Helper()
	read, err := sqlscript.Read(folder)
	if err != nil {
		t.Fatal("mariadbtest: read the migrations:", err)
	}
	schema := schemaOf(read.Files...)
	schema.folder = read
	return newDatabase[DB](t, schema)
}

// Migrated is [Database] with the team's own migration tool. The kit calls migrate for each new, empty database. The DSN is one for
// go-sql-driver, with multiStatements=true. processtest.Migrate turns a command into migrate.
func Migrated[DB *sql.DB | string | scenarios.Address](t testing.TB, migrate func(ctx context.Context, dsn string) error) scenarios.Database[DB] {
	t.Helper()
	return newDatabase[DB](t, schema{isTool: true, apply: func(ctx context.Context, l login) error {
		config := l.Clone()
		config.MultiStatements = true
		return migrate(ctx, config.FormatDSN())
	}})
}

func newDatabase[DB *sql.DB | string | scenarios.Address](t testing.TB, schema schema) scenarios.Database[DB] {
	t.Helper()
	s := server.Take(t)
	secrets.KnowEnvironment(s.Env())
	var retire func()
	if s.Kill != nil {
		retire = s.Retire
	}
	d, err := newDatabases(s.DSN(), s.Addr, schema, retire)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.admin.Close() })
	return scenarios.Database[DB]{
		Upstreams: []string{s.Addr}, Prepare: interference.On(s.Version, s.Prepare(d.create)), Drop: s.Drop(d.drop), Effects: d.effects, EffectStatement: effectStatement,
		Data:   []adapters.Data{{Blockers: d.blockers, Age: d.age, Save: d.save, Query: d.query, Write: d.write, Respell: sqlscript.MySQL.Respell, Checksums: d.checksums, Table: d.table, ListIndirect: listIndirect, Quote: quote, SetTimeZone: zoneSetter[DB](d)}},
		Server: d.keepSettings(s.Faults(d.disconnect)),
		Connect: func(alive context.Context, namespace string, addrs []string) (db DB, err error) {
			config, err := d.configOf(namespace, addrs[0])
			if err != nil {
				return db, err
			}
			config, err = addParameters(alive, config)
			if err != nil {
				return db, err
			}
			return connect[DB](alive, config)
		},
		ForStore: func(db *scenarios.Database[DB], retries int) (adapters.StoreServer, error) {
			return forStore(db, d, s.AllFaults, retries)
		},
	}
}

func connect[DB *sql.DB | string | scenarios.Address](alive context.Context, config *mysql.Config) (db DB, err error) {
	switch to := any(&db).(type) {
	case **sql.DB:
		if *to, err = openForWorker(alive, config); err != nil {
			return db, err
		}
		context.AfterFunc(alive, func() { _ = (*to).Close() })
	case *string:
		*to = config.FormatDSN()
	case *scenarios.Address:
		address.ReportSettings(alive, config.Params)
		*to, err = addressOf(config, config.Addr)
	}
	return db, err
}
