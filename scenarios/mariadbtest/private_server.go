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
)

// On a private server the schema and the handler run as the administrator. Databases with names of their own belong to one namespace
// at a time, and are dropped with it. After any other change the server serves no later test.

// privateServer watches for such changes.
type privateServer struct {
	retire       func()
	setsSettings atomic.Bool // the schema has changed a global setting

	mu     sync.Mutex
	before string // at the first namespace
}

const (
	namesLock       = "effectonce_names" // a database, because that outlasts a crash
	defaultDatabase = "test"             // the server has it from the start, empty
	databaseExists  = 1007
)

func isSystem(database string) bool {
	return slices.Contains([]string{"mysql", "information_schema", "performance_schema", "sys"}, strings.ToLower(database))
}

// privateLogin returns the administrator, in the database that the schema uses. If the schema needs names that another namespace may
// have, it gets a user whose rights end at its own database, as on an existing server.
func (d *databases) privateLogin(ctx context.Context, db *database) (login, error) {
	var err error
	if db.settings, err = d.lookForChanges(ctx); err != nil {
		return login{}, err
	}
	l := login{Config: d.config.Clone(), retire: d.private.retire}
	l.DBName = db.name
	if !d.schema.isTool && refuseForeignNames(d.schema.statements, []string{defaultDatabase}) == nil {
		return l, nil
	}
	if err := d.takeNames(ctx, db); err != nil {
		return l, err
	}
	if !db.hasNames.Load() {
		return d.newLogin(ctx, db.name)
	}
	if used := usedDatabases(d.schema.statements); len(used) == 1 && !isSystem(used[0]) {
		l.DBName = used[0]
	}
	_, err = d.admin.ExecContext(ctx, "CREATE DATABASE IF NOT EXISTS "+quote(l.DBName))
	return l, err
}

// takeNames gives the namespace all named databases of the server, unless another one has them.
func (d *databases) takeNames(ctx context.Context, db *database) error {
	_, err := d.admin.ExecContext(ctx, "CREATE DATABASE "+namesLock)
	if err == nil {
		db.hasNames.Store(true)
	}
	if errorNumber(err) == databaseExists {
		return nil
	}
	return err
}

// namedDatabases lists the databases that are neither the server's nor the kit's, and the default one if it has tables.
func (d *databases) namedDatabases(ctx context.Context) ([]string, error) {
	rows, err := queryText(ctx, d.admin, fmt.Sprintf(`SELECT schema_name FROM information_schema.schemata
		WHERE schema_name <> '%s' OR EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = '%[1]s')`, defaultDatabase))
	return slices.DeleteFunc(slices.Concat(rows...), func(name string) bool { return isSystem(name) || name == namesLock || namespaces.Owner(name) != "" }), err
}

// databasesOf lists the databases that hold a namespace's data. A handler, too, may create one.
func (d *databases) databasesOf(ctx context.Context, db *database) ([]string, error) {
	if db.login.retire == nil {
		return []string{db.name}, nil
	}
	named, err := d.namedDatabases(ctx)
	if err == nil && len(named) > 0 && !db.hasNames.Load() {
		if err = d.takeNames(ctx, db); err == nil {
			named, err = d.namedDatabases(ctx) // another namespace may just have dropped them
		}
	}
	if !db.hasNames.Load() {
		named = nil
	}
	return append(slices.DeleteFunc(named, func(name string) bool { return name == db.name }), db.name), err
}

// dropNames drops the named databases, if they are those of this namespace.
func (d *databases) dropNames(ctx context.Context, db *database) error {
	databases, err := d.databasesOf(ctx, db)
	if err != nil || !db.hasNames.Swap(false) {
		return err
	}
	script := "SET foreign_key_checks = 0;"
	for _, name := range databases[:len(databases)-1] {
		script += "DROP DATABASE " + quote(name) + ";"
	}
	_, err = d.admin.ExecContext(ctx, script+"SET foreign_key_checks = 1; CREATE DATABASE IF NOT EXISTS "+defaultDatabase+"; DROP DATABASE "+namesLock)
	return err
}

// noteSchema looks at what the schema did to a private server.
func (d *databases) noteSchema(ctx context.Context, db *database) error {
	if db.login.retire == nil {
		return nil
	}
	databases, err := d.databasesOf(ctx, db)
	if err == nil && len(databases) == 1 {
		err = d.dropNames(ctx, db) // the next namespace may need them
	}
	settings, looking := d.lookForChanges(ctx)
	if settings != db.settings {
		d.private.setsSettings.Store(true)
	}
	return errors.Join(err, looking)
}

func (d *databases) leavePrivateServer(ctx context.Context, db *database) error {
	if db.login.retire == nil {
		return nil
	}
	_, looking := d.lookForChanges(ctx)
	err := errors.Join(looking, d.dropNames(ctx, db))
	if err != nil {
		d.private.retire()
	}
	return err
}

// lookForChanges retires the server if its settings, accounts or plugins differ from those at the first call. It returns the
// settings.
func (d *databases) lookForChanges(ctx context.Context) (string, error) {
	// Those left out count the transactions, or differ after the first start.
	settings, err := queryText(ctx, d.admin, "SHOW GLOBAL VARIABLES WHERE variable_name NOT REGEXP '^(gtid_.*|innodb_buffer_pool_load_at_startup)$'")
	if err != nil {
		return "", err
	}
	rest, err := queryText(ctx, d.admin, `SELECT grantee, privilege_type FROM information_schema.user_privileges
		WHERE locate('effectonce_', grantee) <> 2 ORDER BY 1, 2; SHOW PLUGINS`)
	if err != nil {
		return "", err
	}
	now, p := fmt.Sprint(settings, rest), d.private
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.before = cmp.Or(p.before, now); now != p.before {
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

// runOnPrivateServer runs a statement about another database or an account, which confine leaves out. It may fail, because an earlier
// namespace ran it, or because a dump names accounts that it does not create. used are the databases in the script's USE statements.
func (l login) runOnPrivateServer(ctx context.Context, conn *sql.Conn, s sqlscript.Statement, used []string) (err error) {
	switch name := databaseOf(s); {
	case s.Begins("USE"):
		if len(used) > 1 {
			_, err = conn.ExecContext(ctx, s.Text)
		}
	case isAboutAccounts(s) && !l.isLockedOutBy(s):
		l.retire()
		fallthrough
	case s.Begins("FLUSH PRIVILEGES"), name != "" && name != l.DBName && name != defaultDatabase && !isSystem(name):
		if _, err = conn.ExecContext(ctx, s.Text); errorNumber(err) != 0 {
			return nil
		}
	}
	return err
}

// isLockedOutBy reports whether a statement about accounts may take the kit's login or its rights away.
func (l login) isLockedOutBy(s sqlscript.Statement) bool {
	if s.Begins("SET ROLE|DEFAULT") || s.Begins("GRANT") && !s.Has("IDENTIFIED|REQUIRE|WITH") {
		return false
	}
	namesLogin := func(t sqlscript.Token) bool { return strings.Trim(t.Text, "`'\"") == l.User || t.Is("CURRENT_USER") }
	return s.Begins("SET PASSWORD =") || s.Has("USER (") || slices.ContainsFunc(s.Tokens, namesLogin)
}
