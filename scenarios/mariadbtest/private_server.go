package mariadbtest

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// On a private server the schema and the handler run as the administrator, so they can create databases with names of their own.
// These named databases belong to one namespace at a time, and are dropped with it. After any other change the server is retired:
// it serves no later test.

type privateServer struct {
	retire       func()
	setsSettings atomic.Bool // the schema has changed a global setting

	mu           sync.Mutex
	initialState string // the settings, accounts and plugins at the first namespace
}

const (
	// namesLock exists while a namespace owns the named databases. The lock is a database, because that outlasts a crash.
	namesLock = "effectonce_names"
	// defaultDatabase is on the server from the start, and empty.
	defaultDatabase = "test"
)

func isSystem(database string) bool {
	return slices.Contains([]string{"mysql", "information_schema", "performance_schema", "sys"}, strings.ToLower(database))
}

// privateLogin returns the administrator, in the database that the schema uses. If the schema needs names that another namespace may
// have, it gets a user whose rights end at its own database, as on an existing server.
func (d *databases) privateLogin(ctx context.Context, db *database) (login, error) {
	var err error
	if db.settings, err = d.retireIfChanged(ctx); err != nil {
		return login{}, err
	}
	l := login{Config: d.config.Clone(), retire: d.private.retire}
	l.DBName = db.name
	mayNameDatabase := d.schema.isTool || refuseForeignNames(d.schema.statements, []string{defaultDatabase}) != nil
	if !mayNameDatabase {
		return l, nil
	}
	if err := d.lockNamedDatabases(ctx, db); err != nil {
		return l, err
	}
	if !db.ownsNamed.Load() {
		return d.newLogin(ctx, db.name)
	}
	if used := usedDatabases(d.schema.statements); len(used) == 1 && !isSystem(used[0]) {
		l.DBName = used[0]
	}
	_, err = d.admin.ExecContext(ctx, "CREATE DATABASE IF NOT EXISTS "+quote(l.DBName))
	return l, err
}

func (d *databases) lockNamedDatabases(ctx context.Context, db *database) error {
	_, err := d.admin.ExecContext(ctx, "CREATE DATABASE "+namesLock)
	if err == nil {
		db.ownsNamed.Store(true)
	}
	if errorNumber(err) == databaseExists {
		return nil
	}
	return err
}

func (d *databases) namedDatabases(ctx context.Context) ([]string, error) {
	rows, err := sqlstore.QueryText(ctx, d.admin, fmt.Sprintf(`SELECT schema_name FROM information_schema.schemata
		WHERE schema_name <> '%s' OR EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = '%[1]s')`, defaultDatabase))
	isReserved := func(name string) bool { return isSystem(name) || name == namesLock || namespaces.Owner(name) != "" }
	return slices.DeleteFunc(slices.Concat(rows...), isReserved), err
}

// databasesOf lists the databases that hold a namespace's data, with the namespace's own one last. It asks the server each
// time, because a handler may create a database, too.
func (d *databases) databasesOf(ctx context.Context, db *database) ([]string, error) {
	if db.login.retire == nil {
		return []string{db.name}, nil
	}
	named, err := d.namedDatabases(ctx)
	if err == nil && len(named) > 0 && !db.ownsNamed.Load() {
		if err = d.lockNamedDatabases(ctx, db); err == nil {
			named, err = d.namedDatabases(ctx) // another namespace may just have dropped them
		}
	}
	if !db.ownsNamed.Load() {
		named = nil
	}
	named = slices.DeleteFunc(named, func(name string) bool { return name == db.name })
	return append(named, db.name), err
}

func (d *databases) dropNamedDatabases(ctx context.Context, db *database) error {
	databases, err := d.databasesOf(ctx, db)
	if err != nil {
		return err
	}
	owned := db.ownsNamed.Swap(false)
	if !owned {
		return nil
	}
	script := "SET foreign_key_checks = 0;"
	for _, name := range databases[:len(databases)-1] {
		script += "DROP DATABASE " + quote(name) + ";"
	}
	script += "SET foreign_key_checks = 1; CREATE DATABASE IF NOT EXISTS " + defaultDatabase + "; DROP DATABASE " + namesLock
	_, err = d.admin.ExecContext(ctx, script)
	return err
}

func (d *databases) noteSchema(ctx context.Context, db *database) error {
	if db.login.retire == nil {
		return nil
	}
	databases, err := d.databasesOf(ctx, db)
	if err == nil && len(databases) == 1 {
		err = d.dropNamedDatabases(ctx, db) // the schema has created none, so release the lock for the next namespace
	}
	settings, checkErr := d.retireIfChanged(ctx)
	if settings != db.settings {
		d.private.setsSettings.Store(true)
	}
	return errors.Join(err, checkErr)
}

func (d *databases) leavePrivateServer(ctx context.Context, db *database) error {
	if db.login.retire == nil {
		return nil
	}
	_, checkErr := d.retireIfChanged(ctx)
	err := errors.Join(checkErr, d.dropNamedDatabases(ctx, db))
	if err != nil {
		d.private.retire()
	}
	return err
}

func (d *databases) retireIfChanged(ctx context.Context) (string, error) {
	// The variables that are left out count the transactions, or differ after the server's first start.
	settings, err := sqlstore.QueryText(ctx, d.admin,
		"SHOW GLOBAL VARIABLES WHERE variable_name NOT REGEXP '^(gtid_.*|innodb_buffer_pool_load_at_startup)$'")
	if err != nil {
		return "", err
	}
	accountsAndPlugins, err := sqlstore.QueryText(ctx, d.admin, `SELECT grantee, privilege_type FROM information_schema.user_privileges
		WHERE locate('effectonce_', grantee) <> 2 ORDER BY 1, 2; SHOW PLUGINS`)
	if err != nil {
		return "", err
	}
	state := fmt.Sprint(settings, accountsAndPlugins)
	p := d.private
	p.mu.Lock()
	defer p.mu.Unlock()
	p.initialState = cmp.Or(p.initialState, state)
	if state != p.initialState {
		p.retire()
	}
	return fmt.Sprint(settings), nil
}

// keepSettings refuses a crash that would undo the schema's SET GLOBAL.
func (d *databases) keepSettings(faults adapters.Server) adapters.Server {
	if kill := faults.Kill; kill != nil {
		faults.Kill = func(ctx context.Context) error {
			if d.private.setsSettings.Load() {
				return fmt.Errorf("mariadbtest: kill: the server would forget the schema's SET GLOBAL: %w", errors.ErrUnsupported)
			}
			return kill(ctx)
		}
	}
	return faults
}

// runOnPrivateServer runs a statement about another database or an account, which confine leaves out. used has the databases in
// the script's USE statements.
func (l login) runOnPrivateServer(ctx context.Context, conn *sql.Conn, s sqlscript.Statement, used []string) error {
	switch {
	case s.Begins("USE"):
		if len(used) > 1 {
			_, err := conn.ExecContext(ctx, s.Text)
			return err
		}
	case isAboutAccounts(s) && !l.isLockedOutBy(s):
		l.retire()
		return execIgnoringRefusal(ctx, conn, s.Text)
	case s.Begins("FLUSH PRIVILEGES"):
		return execIgnoringRefusal(ctx, conn, s.Text)
	case l.isAboutOtherDatabase(s) && databaseOf(s) != defaultDatabase:
		return execIgnoringRefusal(ctx, conn, s.Text)
	}
	return nil
}

// execIgnoringRefusal ignores an error of the server. An earlier namespace may have run the same statement, and a dump names
// accounts that it does not create.
func execIgnoringRefusal(ctx context.Context, conn *sql.Conn, statement string) error {
	_, err := conn.ExecContext(ctx, statement)
	if errorNumber(err) != 0 {
		return nil
	}
	return err
}

func (l login) isAboutOtherDatabase(s sqlscript.Statement) bool {
	name := databaseOf(s)
	return name != "" && name != l.DBName && !isSystem(name)
}

func (l login) isLockedOutBy(s sqlscript.Statement) bool {
	if s.Begins("SET ROLE|DEFAULT") {
		return false
	}
	if s.Begins("GRANT") && !s.Has("IDENTIFIED|REQUIRE|WITH") { // it only adds rights
		return false
	}
	namesLogin := func(t sqlscript.Token) bool { return strings.Trim(t.Text, "`'\"") == l.User || t.Is("CURRENT_USER") }
	return s.Begins("SET PASSWORD =") || s.Has("USER (") || slices.ContainsFunc(s.Tokens, namesLogin)
}
