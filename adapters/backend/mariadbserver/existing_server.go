package mariadbserver

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

// parseDSN drops the text of the driver's error, because it may quote the password.
func parseDSN(dsn string) (*mysql.Config, error) {
	unreadable := func(cause string) error {
		return fmt.Errorf("go-sql-driver cannot read %s (its value is hidden: it may hold a password): %s; "+
			"write user:password@tcp(host:port)/database", server.EnvMariaDBDSN, cause)
	}
	if scheme, _, isURL := strings.Cut(dsn, "://"); isURL && slices.Contains([]string{"mysql", "mariadb"}, strings.TrimPrefix(scheme, "jdbc:")) {
		return nil, unreadable("it is a URL")
	}
	if connstring.IsAddress(dsn) {
		return nil, unreadable("it is only host:port")
	}
	slash := strings.LastIndexByte(dsn, '/')
	if slash < 0 {
		return nil, unreadable("the slash before the database is missing")
	}
	host, err := mysql.ParseDSN(dsn[:slash+1])
	switch {
	case err == nil && host.Net == "unix":
		return nil, fmt.Errorf("%s names a Unix socket; the fault proxy needs a TCP address", server.EnvMariaDBDSN)
	case err != nil || host.Net != "tcp":
		return nil, unreadable("the address is not inside tcp( )")
	}
	config, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, unreadable("a parameter is invalid")
	}
	return config, nil
}

func connect(ctx context.Context, dsn string) (*server.Server, error) {
	c, err := parseDSN(dsn)
	if err != nil {
		return nil, fmt.Errorf("backend: %w", err)
	}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, fmt.Errorf("backend: %s: %w", server.EnvMariaDBDSN, server.WithoutSecrets(err, c.Passwd))
	}
	db := sql.OpenDB(connector)
	connecting, cancel := context.WithTimeout(ctx, server.ConnectTimeout)
	defer cancel()
	var version string
	if err := db.QueryRowContext(connecting, "SELECT VERSION()").Scan(&version); err != nil {
		err = errors.Join(err, connecting.Err(), db.Close())
		return nil, fmt.Errorf("backend: %s: connect: %w", server.EnvMariaDBDSN, server.WithoutSecrets(err, c.Passwd))
	}
	product := "mysql"
	if strings.Contains(version, "MariaDB") {
		product = "mariadb"
	}
	hasTLS := c.TLS != nil && !fellBackToPlaintext(connecting, db, c)
	leave, left := visitMariaDB(ctx, db, c)
	s := server.New(dsn, leave)
	s.Name, s.Kind, s.Addr = server.NameMariaDB, server.KindDSN, c.Addr
	s.Version = server.MariaDBVersion(version)
	s.Description = fmt.Sprintf("%s %s at %s, database %s, user %s (from %s)%s", product, version, c.Addr, c.DBName, c.User, server.EnvMariaDBDSN, left)
	if hasTLS {
		server.UseTunnel(s, newTunnel(c.TLS))
	}
	return s, nil
}
