package mariadbtest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

type databases struct {
	config  *mysql.Config
	addr    string  // for clients without TLS: that of the server, or of its tunnel
	admin   *sql.DB // has the rights of the server's DSN
	schema  schema
	private *privateServer // nil on an existing server

	toolMu sync.Mutex // one migration tool runs at a time, because tools have global state

	mu     sync.Mutex
	byName map[string]*database
}

type database struct {
	*sql.DB
	name       string      // holds the table of effects; on a private server the login may have another database
	ownsNamed  atomic.Bool // see lockNamedDatabases
	settings   string      // of a private server, before the schema
	closeProxy func()
	reader     *sql.DB // for the queries of the test; its sessions cannot write
	login      login
	zone       atomic.Pointer[string]        // see setTimeZone
	tables     atomic.Pointer[[]table]       // as of the last save
	tracker    atomic.Pointer[changeTracker] // since then
}

const (
	effectTable = `CREATE TABLE %s.effectonce_effects (message_id VARCHAR(64) NOT NULL, effect_id VARCHAR(64) NOT NULL) ENGINE=InnoDB`
	// kitMode lets the kit write back every value that it has read.
	kitMode = "'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'"
)

func effectStatement(namespace, messageID, effectID string) string {
	return fmt.Sprintf("INSERT INTO %s.effectonce_effects (message_id, effect_id) VALUES ('%s', '%s')", namespace, messageID, effectID)
}

func newDatabases(dsn, addr string, schema schema, retire func()) (*databases, error) {
	config, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, errors.New("mariadbtest: the server's DSN cannot be read (it is not shown, because it may contain a password)")
	}
	config.ParseTime = true // as most programs have it
	d := &databases{config: config, addr: addr, schema: schema, byName: map[string]*database{}}
	if retire != nil {
		d.private = &privateServer{retire: retire}
		config.DBName = "" // a test may drop that database
	}
	d.admin, err = openForScripts(config)
	return d, err
}

func openDB(config *mysql.Config) (*sql.DB, error) {
	connector, err := newConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

func newConnector(config *mysql.Config) (driver.Connector, error) {
	config = config.Clone()
	config.Logger = &mysql.NopLogger{} // it would log each connection that the kit breaks
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, fmt.Errorf("mariadbtest: %w", err)
	}
	return connector, nil
}

func openForScripts(config *mysql.Config) (*sql.DB, error) {
	config = config.Clone()
	config.MultiStatements = true
	config.ParseTime = false
	return openDB(config)
}

func (d *databases) create(ctx context.Context, name string) error {
	d.schema.folder.Warn(ctx, forTools)
	if d.schema.isTool {
		d.toolMu.Lock()
		defer d.toolMu.Unlock()
	}
	if _, err := d.admin.ExecContext(ctx, "CREATE DATABASE "+quote(name)); err != nil {
		return fmt.Errorf("mariadbtest: create a database for this test: %w", err)
	}
	db := &database{name: name, closeProxy: func() {}}
	schemaLogin, err := d.connect(ctx, db)
	if err != nil {
		return errors.Join(fmt.Errorf("mariadbtest: create a user for this test: %w", err), d.release(ctx, db))
	}
	d.mu.Lock()
	d.byName[name] = db
	d.mu.Unlock()
	forTool, err := d.addressForTool(db, schemaLogin)
	if err != nil {
		return err
	}
	if err := d.schema.apply(address.WithMigration(ctx, forTool), schemaLogin); err != nil {
		return fmt.Errorf("mariadbtest: apply the schema of the test: %w", d.schema.folder.Explain(err, forTools))
	}
	if err := d.noteSchema(ctx, db); err != nil {
		return failed("look at the server", err)
	}
	if err := db.reportSnapshotIsolation(ctx); err != nil {
		return failed("read the server's settings", err)
	}
	_, err = db.ExecContext(ctx, fmt.Sprintf(effectTable, quote(name)))
	return failed("create the table of effects", err)
}

func (d *databases) connect(ctx context.Context, db *database) (schemaLogin login, err error) {
	if d.private != nil {
		db.login, err = d.privateLogin(ctx, db)
	} else {
		db.login, err = d.newLogin(ctx, db.name)
	}
	if err != nil {
		return schemaLogin, err
	}
	if schemaLogin, err = d.allowTriggers(ctx, db); err != nil {
		return schemaLogin, err
	}
	own := schemaLogin.Clone()
	own.Params = map[string]string{
		kitVariable:                "1",
		"sql_mode":                 kitMode,
		"foreign_key_checks":       "0",
		"sql_safe_updates":         "0",
		"autocommit":               "1",
		"time_zone":                "'+00:00'",
		"innodb_lock_wait_timeout": "3",
		"lock_wait_timeout":        "3",
	}
	if db.DB, err = openForScripts(own); err != nil {
		return schemaLogin, err
	}
	db.reader, err = openForScripts(db.login.Config)
	return schemaLogin, err
}

func (d *databases) release(ctx context.Context, db *database) error {
	for _, pool := range []*sql.DB{db.DB, db.reader} {
		if pool != nil {
			_ = pool.Close() // a broken connection is closed, too
		}
	}
	db.closeProxy()
	return errors.Join(d.dropUser(ctx, db.login), d.leavePrivateServer(ctx, db))
}

func (d *databases) open(name string) (*database, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if db := d.byName[name]; db != nil {
		return db, nil
	}
	return nil, fmt.Errorf("mariadbtest: the namespace %s was not prepared", name)
}

func (d *databases) disconnect() {
	d.mu.Lock()
	defer d.mu.Unlock()
	closeIdle := func(db *sql.DB) {
		const defaultMaxIdleConns = 2 // of database/sql
		db.SetMaxIdleConns(0)
		db.SetMaxIdleConns(defaultMaxIdleConns)
	}
	closeIdle(d.admin)
	for _, db := range d.byName {
		closeIdle(db.DB)
		closeIdle(db.reader)
	}
}

func (d *databases) drop(ctx context.Context, name string) (err error) {
	d.mu.Lock()
	db := d.byName[name]
	delete(d.byName, name)
	d.mu.Unlock()
	if db != nil {
		err = d.release(ctx, db)
	}
	defer d.disconnect()
	_, dropErr := d.admin.ExecContext(ctx, "DROP DATABASE IF EXISTS "+quote(name))
	return errors.Join(err, dropErr)
}

func (d *databases) effects(ctx context.Context, name string) ([]model.Applied, error) {
	db, err := d.open(name)
	if err != nil {
		return nil, err
	}
	rows, err := sqlstore.QueryText(ctx, db.DB, "SELECT message_id, effect_id FROM "+quote(name)+".effectonce_effects")
	applied := make([]model.Applied, len(rows))
	for i, row := range rows {
		applied[i].MessageID, applied[i].Effect.ID = row[0], row[1]
	}
	return applied, failed("read the effects", err)
}

func (d *databases) configOf(name, addr string) (*mysql.Config, error) {
	db, err := d.open(name)
	if err != nil {
		return nil, err
	}
	config := db.loginInZone()
	config.Net, config.Addr = "tcp", addr
	config.TLSConfig, config.TLS = "", nil // TLS begins behind the proxy
	return config, nil
}
