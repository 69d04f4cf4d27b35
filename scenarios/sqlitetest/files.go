package sqlitetest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlite"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

const effectsTable = "effectonce_effects"

type files struct {
	*adapters.Spaces[*file]
	driver *sqlite.Driver

	folder, parameters string
	schema             []sqlscript.Statement
	pragmas            []string // of the schema, for each connection
	leftOut            []string // settings of the DSN or the schema
	ignoresParameters  bool     // the driver, because the DSN lacks "file:"
}

type file struct {
	*sqlite.File
	own    *sql.DB // the kit's
	shared *sql.DB // of OneProcess, and for seeds
	reader *sql.DB // for the queries of a test
	layout layout
}

func newFiles(t testing.TB, driverName, dsn, schema string) *files {
	t.Helper()
	all := &files{Spaces: adapters.PerNamespace(func() *file { return new(file) })}
	var err error
	all.folder, err = os.MkdirTemp("", "effectonce-sqlite-") // the name of t.TempDir can hold characters that a DSN cannot
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(all.folder) })
		t.Cleanup(shortage.RemoveAtExit(all.folder))
		err = all.setUp(t.Context(), driverName, dsn, schema)
	}
	if err != nil {
		t.Fatal("sqlitetest: ", err)
	}
	return all
}

func (all *files) setUp(ctx context.Context, driverName, dsn, schema string) (err error) {
	if !slices.Contains(sql.Drivers(), driverName) {
		return fmt.Errorf(`no driver is registered as %q: import _ "github.com/mattn/go-sqlite3" for "sqlite3", `+
			`or _ "modernc.org/sqlite" for "sqlite"`, driverName)
	}
	if err := all.readDSN(dsn); err != nil {
		return err
	}
	if all.parameters != "" && !strings.HasPrefix(dsn, "file:") && all.needsScheme(ctx, driverName) {
		all.parameters = ""
		all.ignoresParameters = true
	}
	unused, err := sql.Open(driverName, all.dsnOf("."))
	if err != nil {
		return err
	}
	defer unused.Close()
	all.driver, err = sqlite.Learn(unused.Driver(), all.dsnOf("."))
	if err != nil {
		return fmt.Errorf("driver %q: %w", driverName, err)
	}
	return all.readSchema(ctx, schema)
}

// readDSN leaves out a shared cache, which separate processes cannot have, a mode that would not create the file, and a lock
// that would keep the kit out.
func (all *files) readDSN(dsn string) error {
	path, query, _ := strings.Cut(dsn, "?")
	parameters := strings.Split(query, "&")
	if strings.HasSuffix(path, ":memory:") || slices.Contains(parameters, "mode=memory") || slices.Contains(parameters, "vfs=memdb") {
		return errors.New(`the DSN names a database in memory, which a crash would empty: pass that of a file, such as "app.db"`)
	}
	if query == "" && strings.Contains(path, "=") {
		return errors.New(`the parameters of the DSN have to follow a "?", as in "app.db?_txlock=immediate"`)
	}
	var kept []string
	for _, p := range parameters {
		switch {
		case p == "cache=shared", isExclusiveLocking(p):
			all.leftOut = append(all.leftOut, p)
		case p != "mode=rw":
			kept = append(kept, p)
		}
	}
	all.parameters = strings.Join(kept, "&")
	return nil
}

// needsScheme reports whether the driver reads parameters only after "file:", as ncruces' does. Otherwise they end up in the file's name.
func (all *files) needsScheme(ctx context.Context, driverName string) bool {
	path := filepath.Join(all.folder, "probe.db?probe=1")
	db, err := sql.Open(driverName, path)
	if err != nil {
		return false
	}
	defer db.Close()
	_ = db.PingContext(ctx) // it creates the file
	_, err = os.Stat(path)
	return err == nil
}

func isExclusiveLocking(setting string) bool {
	setting = strings.ToLower(setting)
	return strings.Contains(setting, "locking") && strings.Contains(setting, "exclusive")
}

func (all *files) dsnOf(namespace string) string {
	path := filepath.ToSlash(filepath.Join(all.folder, namespace, "store.db"))
	return (&url.URL{Scheme: "file", OmitHost: true, Path: path, RawQuery: all.parameters}).String()
}

func (all *files) create(ctx context.Context, namespace string) error {
	f := all.Get(namespace)
	f.File = sqlite.NewFile(all.driver, all.dsnOf(namespace))
	f.shared = f.Open()
	f.reader = f.OpenForKit(waitForLocks, "PRAGMA query_only = ON")
	f.own = f.OpenForKit(waitForLocks)
	f.own.SetMaxOpenConns(1)
	if err := os.Mkdir(filepath.Join(all.folder, namespace), 0o700); err != nil {
		return err
	}
	if err := all.applySchema(ctx, f.own); err != nil {
		return err
	}
	f.Pragmas = all.pragmas
	all.tell(interference.Of(ctx), f)
	_, err := f.own.ExecContext(ctx, kitSettings+"CREATE TABLE "+effectsTable+" (message_id TEXT, effect_id TEXT)")
	return err
}

const (
	waitForLocks = "PRAGMA busy_timeout = 5000"
	// kitSettings override those of the schema. The kit waits in place of SQLite, and it ages and restores one table at a time.
	kitSettings = "PRAGMA busy_timeout = 0; PRAGMA synchronous = OFF; PRAGMA ignore_check_constraints = ON; PRAGMA foreign_keys = OFF;"
)

func (all *files) tell(run *interference.Witness, f *file) {
	for _, setting := range all.leftOut {
		run.Untested(setting + ", which the kit has left out, because each of its connections needs locks of its own")
	}
	if all.ignoresParameters {
		run.Caveat(`the DSN's parameters had no effect, because your driver reads them only after "file:"`)
	}
	if all.pragmas != nil {
		run.Caveat("each connection got the schema's " + strings.Join(all.pragmas, ", ") +
			"; production needs that in the DSN, because a schema reaches only one connection")
	}
	f.OnLocked = func(cause string) {
		run.Count(`"database is locked" without a fault, because ` + cause + ". Such errors")
	}
}

func (all *files) remove(ctx context.Context, namespace string) error {
	f := all.Get(namespace)
	return errors.Join(f.Close(), f.own.Close(), f.shared.Close(), f.reader.Close(), all.Drop(ctx, namespace), os.RemoveAll(filepath.Join(all.folder, namespace)))
}

func (all *files) settled(ctx context.Context, namespace string) error {
	return sqlstore.AwaitIdle(ctx, func(sessions *int) error {
		*sessions = all.Get(namespace).OpenTransactions()
		return nil
	})
}

func (all *files) effects(ctx context.Context, namespace string) (effects []model.Applied, err error) {
	rows, err := sqlstore.QueryText(ctx, all.Get(namespace).own, "SELECT message_id, effect_id FROM "+effectsTable)
	for _, row := range rows {
		effects = append(effects, model.Applied{MessageID: row[0], Effect: model.Effect{ID: row[1]}})
	}
	return effects, err
}

const isOwnTable = `t.type = 'table' AND t.rootpage > 0 AND t.name NOT GLOB 'sqlite_*' AND t.name <> '` + effectsTable + `'`

func (all *files) countRows(ctx context.Context, namespace string) (map[string]int, error) {
	db := all.Get(namespace).own
	tables, err := sqlstore.QueryText(ctx, db, `SELECT printf('"%w"', name) FROM sqlite_master t WHERE `+isOwnTable)
	if err != nil {
		return nil, err
	}
	return sqlstore.CountRows(slices.Concat(tables...), func(query string, n *int) error { return db.QueryRowContext(ctx, query).Scan(n) })
}
