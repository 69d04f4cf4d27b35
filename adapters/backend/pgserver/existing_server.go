package pgserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

// parseDSN parses a connection string. It drops the text of pgx's own error, because that quotes the string and
// masks the password only if pgx finds where it begins.
func parseDSN(dsn string) (*pgx.ConnConfig, error) {
	pool, err := pgxpool.ParseConfig(dsn) // pgx alone would send pool_max_conns to the server
	if err != nil {
		return nil, fmt.Errorf("pgx cannot read %s (its error is hidden: it may quote a password); "+
			"write postgres://user:password@host:port/database, and check each parameter", server.EnvPostgresDSN)
	}
	cfg := pool.ConnConfig
	cfg.DefaultQueryExecMode = pgx.QueryExecModeExec // works behind a pooler, too
	if err := connstring.CheckPostgres(dsn, cfg.RuntimeParams); err != nil {
		return nil, fmt.Errorf("%s: %w", server.EnvPostgresDSN, err)
	}
	if strings.HasPrefix(cfg.Host, "/") || strings.HasPrefix(cfg.Host, "@") {
		return nil, fmt.Errorf("%s names a Unix socket; the fault proxy needs a TCP address", server.EnvPostgresDSN)
	}
	return cfg, nil
}

func connect(ctx context.Context, dsn string) (*server.Server, error) {
	cfg, err := parseDSN(dsn)
	if err != nil {
		return nil, fmt.Errorf("backend: %w", err)
	}
	connecting, cancel := context.WithTimeout(ctx, server.ConnectTimeout)
	defer cancel()
	fail := func(step string, err error) error {
		return fmt.Errorf("backend: %s: %s: %w", server.EnvPostgresDSN, step, server.WithoutSecrets(connstring.Connecting(err), cfg.Password))
	}
	lastTLS := watchTLS(&cfg.Config)
	conn, err := pgx.ConnectConfig(connecting, cfg)
	if err != nil {
		return nil, fail("connect", err)
	}
	var version string
	if err := conn.QueryRow(connecting, "SELECT current_setting('server_version')").Scan(&version); err != nil {
		return nil, errors.Join(fail("first query", err), conn.Close(connecting))
	}
	// The connection string may name several hosts, or a host with several addresses. Take the one that answered.
	addr := conn.PgConn().Conn().RemoteAddr().String()
	_, hasTLS := conn.PgConn().Conn().(*tls.Conn)
	settings := lastTLS.Load()
	leave, left := visitPostgres(ctx, cfg, conn)
	s := server.New(dsn, leave)
	s.Name, s.Kind, s.Addr = server.NamePostgres, server.KindDSN, addr
	s.Version = server.Version(server.NamePostgres, version)
	s.Description = fmt.Sprintf("postgres %s at %s, database %s, user %s (from %s)%s", version, addr, cfg.Database, cfg.User, server.EnvPostgresDSN, left)
	if hasTLS {
		server.UseTunnel(s, newTunnel(dsn, &cfg.Config, settings))
	}
	return s, nil
}
