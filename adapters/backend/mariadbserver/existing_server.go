package mariadbserver

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

// mysqlDriver is the name under which go-sql-driver registers itself. This package does not import the driver, so that only
// programs that use it have to compile it.
const mysqlDriver = "mysql"

// mariaDBConfig is the part of a go-sql-driver DSN that this package needs.
type mariaDBConfig struct{ user, password, addr, database string }

// parseDSN reads [user[:password]@][tcp[(address)]]/database[?parameters] like the driver: the last slash begins the
// database, and the last @ before it ends the password. If the program has the driver, that has to accept the DSN, too. The
// text of the driver's own error is dropped, because it may quote the password.
func parseDSN(driver, dsn string) (mariaDBConfig, error) {
	unreadable := func(cause string) error {
		return fmt.Errorf("go-sql-driver cannot read %s (its value is hidden: it may hold a password): %s; "+
			"write user:password@tcp(host:port)/database", server.EnvMariaDBDSN, cause)
	}
	if scheme, _, isURL := strings.Cut(dsn, "://"); isURL && slices.Contains([]string{"mysql", "mariadb"}, strings.TrimPrefix(scheme, "jdbc:")) {
		return mariaDBConfig{}, unreadable("it is a URL")
	}
	if connstring.IsAddress(dsn) {
		return mariaDBConfig{}, unreadable("it is only host:port")
	}
	slash := strings.LastIndexByte(dsn, '/')
	if slash < 0 {
		return mariaDBConfig{}, unreadable("the slash before the database is missing")
	}
	host := dsn[:slash]
	var c mariaDBConfig
	if at := strings.LastIndexByte(host, '@'); at >= 0 {
		c.user, c.password, _ = strings.Cut(host[:at], ":")
		host = host[at+1:]
	}
	c.database, _, _ = strings.Cut(dsn[slash+1:], "?")
	network, addr, _ := strings.Cut(strings.TrimSuffix(host, ")"), "(")
	switch {
	case network == "unix":
		return mariaDBConfig{}, fmt.Errorf("%s names a Unix socket; the fault proxy needs a TCP address", server.EnvMariaDBDSN)
	case network != "" && network != "tcp":
		return mariaDBConfig{}, unreadable("the address is not inside tcp( )")
	}
	c.addr = withPort(addr)
	if slices.Contains(sql.Drivers(), driver) {
		db, err := sql.Open(driver, dsn)
		if err != nil {
			return mariaDBConfig{}, unreadable("a parameter is invalid")
		}
		_ = db.Close() // it has no connection yet
	}
	return c, nil
}

func withPort(addr string) string {
	if addr == "" {
		addr = "127.0.0.1"
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return net.JoinHostPort(strings.Trim(addr, "[]"), "3306")
	}
	return addr
}

func connect(ctx context.Context, dsn string) (*server.Server, error) {
	return connectWith(ctx, mysqlDriver, dsn, builtInTLS(dsn))
}

func connectWith(ctx context.Context, driver, dsn string, settings *tls.Config) (*server.Server, error) {
	c, err := parseDSN(driver, dsn)
	if err != nil {
		return nil, fmt.Errorf("backend: %w", err)
	}
	if !slices.Contains(sql.Drivers(), driver) {
		return nil, fmt.Errorf(`backend: %s is set, but this program cannot connect to it: import _ "github.com/go-sql-driver/mysql"`, server.EnvMariaDBDSN)
	}
	db, err := sql.Open(driver, dsn)
	if err != nil {
		return nil, fmt.Errorf("backend: %s: %w", server.EnvMariaDBDSN, server.WithoutSecrets(err, c.password))
	}
	connecting, cancel := context.WithTimeout(ctx, server.ConnectTimeout)
	defer cancel()
	var version string
	if err := db.QueryRowContext(connecting, "SELECT VERSION()").Scan(&version); err != nil {
		err = errors.Join(err, connecting.Err(), db.Close())
		return nil, fmt.Errorf("backend: %s: connect: %w", server.EnvMariaDBDSN, server.WithoutSecrets(err, c.password))
	}
	product := "mysql"
	if strings.Contains(version, "MariaDB") {
		product = "mariadb"
	}
	hasTLS := settings != nil && !fellBackToPlaintext(connecting, db, dsn)
	leave, left := visitMariaDB(ctx, db, c)
	s := server.New(dsn, leave)
	s.Name, s.Kind, s.Addr = server.NameMariaDB, server.KindDSN, c.addr
	s.Version = server.MariaDBVersion(version)
	s.Description = fmt.Sprintf("%s %s at %s, database %s, user %s (from %s)%s", product, version, c.addr, c.database, c.user, server.EnvMariaDBDSN, left)
	if hasTLS {
		server.UseTunnel(s, newTunnel(c.addr, settings))
	}
	return s, nil
}
