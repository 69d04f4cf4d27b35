package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

const (
	defaultConns = 4
	maxConns     = 1000
	// connectWait applies if the DSN has no connect_timeout. pgx would wait for two minutes.
	connectWait = 5 * time.Second
)

// errNoDSN replaces pgx's parse errors, because they quote the DSN. A DSN that cannot be parsed cannot be redacted.
var errNoDSN = errors.New("the DSN cannot be parsed (it is not shown, because it may contain a password)")

// OpenOptions tell [Open] how to connect.
type OpenOptions struct {
	Options
	// Addr is the host:port to dial instead of the DSN's, such as a proxy in front of the same server. TLS still
	// verifies the DSN's host.
	Addr string
	// ApplicationName identifies the handle's sessions in pg_stat_activity. It must be printable ASCII of at most 63
	// bytes, because the server changes any other name. Default: the DSN's.
	ApplicationName string
	// Conns is the maximum size of the pool. Connections are opened when they are needed. If Conns is zero, the DSN's
	// pool_max_conns, pool_min_conns and pool_min_idle_conns apply. The default maximum is 4, because one worker seldom
	// has more calls in flight.
	//
	// CommitTx holds a connection until it returns. With heartbeats, allow one connection for each concurrent handler.
	Conns int
	// PrepareOnFirstUse lets a connection prepare each statement when it first needs it. That suits short-lived connections, because
	// preparing all of them takes a round trip each.
	PrepareOnFirstUse bool
	_                 struct{}
}

// Open makes a store with a pool of its own, which Close ends. The first call connects, unless the DSN sets a minimum
// size of the pool. Each new connection prepares the store's statements, if the tables exist. Behind a pooler such as
// pgbouncer, or with another default_query_exec_mode in the DSN, the store uses no prepared statements.
//
// The store outlives ctx. To close it together with another context: context.AfterFunc(alive, store.Close).
func Open(ctx context.Context, dsn string, opts OpenOptions) (*Store, error) {
	store := &Store{}
	if err := store.open(ctx, dsn, opts, storeStatements(opts.withDefaults())); err != nil {
		return nil, err
	}
	return store, nil
}

// OpenInbox is [Open] for an inbox.
func OpenInbox(ctx context.Context, dsn string, opts OpenOptions) (*Inbox, error) {
	inbox := &Inbox{}
	if err := inbox.open(ctx, dsn, opts, inboxStatements(opts.withDefaults())); err != nil {
		return nil, err
	}
	return inbox, nil
}

func (h *handle) open(ctx context.Context, dsn string, opts OpenOptions, sql statements) error {
	const op = "open"
	if err := opts.Validate(); err != nil {
		return err
	}
	if opts.Conns < 0 || opts.Conns > maxConns {
		return fmt.Errorf("postgres: %s: Conns %d is not within 1 and %d", op, opts.Conns, maxConns)
	}
	config, err := parseDSN(dsn, opts.Addr, opts.ApplicationName)
	if err != nil {
		return fmt.Errorf("postgres: %s: %w", op, err)
	}
	sizePool(config, dsn, opts.Conns)
	lookInsteadOfPing(config)
	if !opts.PrepareOnFirstUse {
		config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
			err := prepare(ctx, conn, sql)
			if unmigrated(err) {
				return nil // the calls report it
			}
			return err
		}
	}
	adaptToPooler(config)
	h.owned, h.opts, h.sql = true, opts.Options.withDefaults(), sql
	if h.pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return notSent(op, err)
	}
	return nil
}

// lookInsteadOfPing has the pool look at a connection's socket before each use. A ping would cost a round trip.
func lookInsteadOfPing(config *pgxpool.Config) {
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	config.PrepareConn = func(_ context.Context, conn *pgx.Conn) (bool, error) {
		return !closedByServer(conn.PgConn().Conn()), nil
	}
}

// parseDSN hides pgx's errors about the DSN: see errNoDSN.
func parseDSN(dsn, addr, application string) (*pgxpool.Config, error) {
	dsn = connstring.Trim(dsn)
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, errNoDSN
	}
	conn := config.ConnConfig
	if err := connstring.CheckPostgres(dsn, conn.RuntimeParams); err != nil {
		return nil, err
	}
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, connectWait)
	if application != "" {
		if err := checkApplication(application); err != nil {
			return nil, err
		}
		conn.RuntimeParams["application_name"] = application
	}
	if addr == "" {
		return config, nil
	}
	host, port, err := splitAddr(addr)
	if err != nil {
		return nil, err
	}
	// pgx implements sslmode=prefer by fallbacks to the same server with another TLS setting: keep those, drop other
	// servers.
	kept := conn.Fallbacks[:0:0]
	for _, fallback := range conn.Fallbacks {
		if fallback.Host == conn.Host && fallback.Port == conn.Port {
			fallback.Host, fallback.Port = host, port
			kept = append(kept, fallback)
		}
	}
	conn.Host, conn.Port, conn.Fallbacks = host, port, kept
	return config, nil
}

func splitAddr(addr string) (string, uint16, error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return "", 0, fmt.Errorf("address %q is not host:port", addr)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return "", 0, fmt.Errorf("address %q has no port number", addr)
	}
	return host, uint16(port), nil
}

func checkApplication(name string) error {
	if len(name) > maxIdentifier {
		return fmt.Errorf("application name %q has %d bytes, the limit is %d", name, len(name), maxIdentifier)
	}
	for i := range len(name) {
		if name[i] < ' ' || name[i] > '~' {
			return errors.New("application name is not printable ASCII; the server would change it")
		}
	}
	return nil
}
