package pgtest

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// databases creates a database for each namespace, so that the team's schema can name its own schemas and extensions.
type databases struct {
	dsn    string
	schema schema
	folder *sqlscript.Folder // nil: the schema has no files
	retire func()            // keeps a private server from later tests; nil on an existing server

	mu     sync.Mutex
	byName map[string]*database
	guards map[string]context.CancelFunc
}

type database struct {
	*pgxpool.Pool
	tables   atomic.Pointer[[]table] // as of the last save
	restores atomic.Int64
	log      atomic.Pointer[undoLog] // of the last save; nil: there is none

	suspendsPublications atomic.Bool  // see writeDespitePublications
	sumOfTables          atomic.Int64 // see noticeNewColumns
	hasZoneOfKit         atomic.Bool  // see setTimeZone
}

// The table of effects lies in a schema beside the handler's tables. Every role may write to it. The schema exists already if the
// handler uses the finished store with its default options.
const effectTable = `CREATE SCHEMA IF NOT EXISTS effectonce;
	CREATE TABLE effectonce.effects (message_id text NOT NULL, effect_id text NOT NULL);
	ALTER TABLE effectonce.effects REPLICA IDENTITY FULL;
	GRANT USAGE ON SCHEMA effectonce TO PUBLIC; GRANT INSERT ON effectonce.effects TO PUBLIC`

// announceLockWaits makes the server send a notice to a session that begins to wait for a lock. It needs a superuser.
const announceLockWaits = `ALTER DATABASE %[1]s SET deadlock_timeout = '1ms'; ALTER DATABASE %[1]s SET log_lock_waits = on;
	ALTER DATABASE %[1]s SET client_min_messages = log`

// kitSession sets up the kit's own connections. As a replica, a session fires no triggers.
const kitSession = `SET lock_timeout = '3s'; SET default_transaction_isolation = 'read committed'; SET extra_float_digits = 3; SET jit = off;
	DO $$BEGIN SET session_replication_role = replica; EXCEPTION WHEN insufficient_privilege THEN END$$`

func effectStatement(_, messageID, effectID string) string {
	return fmt.Sprintf("INSERT INTO effectonce.effects (message_id, effect_id) VALUES ('%s', '%s')", messageID, effectID)
}

func (d *databases) create(ctx context.Context, name string) error {
	d.folder.Warn(ctx, forTools)
	home, err := d.connectHome(ctx)
	if err != nil {
		return err
	}
	defer home.Close(ctx)
	if _, err := home.Exec(ctx, "CREATE DATABASE "+name); err != nil {
		return fmt.Errorf("pgtest: create a database for this test: %w", err)
	}
	if err := dropUnusedRoles(ctx, home, name); err != nil {
		return failed("drop the roles of earlier tests", err)
	}
	if err := d.applySchema(ctx, name); err != nil {
		return fmt.Errorf("pgtest: apply the schema of the test: %w", err)
	}
	db, err := d.open(ctx, name)
	if err != nil {
		return err
	}
	if _, err := db.Exec(ctx, fmt.Sprintf(announceLockWaits, name)); err != nil && sqlState(err) != insufficientPrivilege {
		return failed("configure the test's database", err)
	}
	_, err = db.Exec(ctx, effectTable)
	return failed("create the table of effects", err)
}

func (d *databases) applySchema(ctx context.Context, name string) error {
	config, err := d.configOf(name, "")
	if err != nil {
		return err
	}
	g := &guard{config: config, retire: d.retire}
	d.mu.Lock()
	g.alive, d.guards[name] = context.WithCancel(context.WithoutCancel(ctx))
	d.mu.Unlock()
	return d.folder.Explain(g.apply(ctx, d.schema), forTools)
}

func (d *databases) drop(ctx context.Context, name string) error {
	d.mu.Lock()
	if end := d.guards[name]; end != nil {
		end()
		delete(d.guards, name)
	}
	if r := d.byName[name]; r != nil {
		r.Close()
		delete(d.byName, name)
	}
	d.mu.Unlock()
	home, err := d.connectHome(ctx)
	if err != nil {
		return err
	}
	defer home.Close(ctx)
	if _, err = home.Exec(ctx, "DROP DATABASE IF EXISTS "+name+" WITH (FORCE)"); err == nil {
		err = dropUnusedRoles(ctx, home, name)
	}
	return failed("drop the test's database", err)
}

func (d *databases) effects(ctx context.Context, name string) (all []model.Applied, err error) {
	r, err := d.open(ctx, name)
	if err != nil {
		return nil, err
	}
	rows, err := r.Query(ctx, "SELECT message_id, effect_id FROM effectonce.effects")
	if err != nil {
		return nil, fmt.Errorf("pgtest: %w", err)
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (a model.Applied, err error) {
		err = row.Scan(&a.MessageID, &a.Effect.ID)
		return a, err
	})
}

// open returns the kit's connections to a database. They stay open until drop, because a new connection takes longer than a query.
func (d *databases) open(ctx context.Context, name string) (*database, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if db := d.byName[name]; db != nil {
		return db, nil
	}
	config, err := d.configOf(name, "")
	if err != nil {
		return nil, err
	}
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error { return conn.Exec(ctx, kitSession).Close() }
	pool, err := newPool(ctx, config)
	if err != nil {
		return nil, err
	}
	d.byName[name] = &database{Pool: pool}
	return d.byName[name], nil
}

func (d *databases) disconnect() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, db := range d.byName {
		db.Reset()
		db.log.Load().forget() // a crash empties it
	}
}

func newPool(ctx context.Context, config *pgx.ConnConfig) (*pgxpool.Pool, error) {
	c, err := pgxpool.ParseConfig("sslmode=disable sslrootcert=''") // so that pgx reads no file that a PG* variable names
	if err != nil {
		return nil, fmt.Errorf("pgtest: %w", err)
	}
	c.ConnConfig = config
	pool, err := pgxpool.NewWithConfig(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("pgtest: %w", err)
	}
	return pool, nil
}

func (d *databases) connectHome(ctx context.Context) (*pgx.Conn, error) {
	config, err := d.configOf("", "")
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	return conn, failed("connect", err)
}

func (d *databases) configOf(name, addr string) (*pgx.ConnConfig, error) {
	pool, err := pgxpool.ParseConfig(d.dsn) // pgx alone would send pool_max_conns to the server
	if err != nil {
		return nil, fmt.Errorf("pgtest: %w", err)
	}
	config := pool.ConnConfig
	secrets.Know(config.User, config.Password) // it may come from a password file
	if name != "" {
		config.Database = name
	}
	if addr == "" {
		return config, nil
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("pgtest: %w", err)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	config.Host, config.Port, config.Fallbacks = host, uint16(number), nil
	config.TLSConfig = nil // TLS begins behind the proxy
	return config, err
}

// dsnOf is a configuration as a URL. lib/pq needs its sslmode; package processtest moves that for Python.
func dsnOf(c *pgx.ConnConfig) string {
	query := url.Values{"sslmode": {"disable"}}
	for name, value := range c.RuntimeParams {
		query.Set(name, value)
	}
	_, parameters, _ := strings.Cut(c.ConnString(), "?")
	for parameter := range strings.SplitSeq(parameters, "&") {
		if address.IsOverride(parameter) {
			name, value, _ := strings.Cut(parameter, "=")
			query.Set(name, value)
		}
	}
	u := url.URL{
		Scheme: "postgres", User: url.UserPassword(c.User, c.Password), Host: net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))),
		Path: "/" + c.Database, RawQuery: strings.ReplaceAll(query.Encode(), "+", "%20"), // libpq reads + as itself
	}
	return u.String()
}
