package mariadbserver

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const (
	mariaDBRemedy = "install the Debian package mariadb-server (macOS: brew install mariadb), or set " + server.EnvMariaDBDSN
	mariaDBUser   = "root"
)

// start creates a new data folder and starts a server in it: TCP on loopback only, a random password, UTF8, 200
// connections.
func start(ctx context.Context, o server.Options) (*server.Server, error) {
	settings, err := server.ParseSettings(server.NameMariaDB, o.Settings)
	if err != nil {
		return nil, err
	}
	bin := server.FindProgram(o, "mariadbd")
	if bin == "" {
		return nil, server.Missing(o, server.NameMariaDB, mariaDBRemedy)
	}
	p, err := server.NewProcess(server.NameMariaDB, "mysql")
	if err != nil {
		return nil, fmt.Errorf("backend: mariadb: %w", err)
	}
	p.StopSignal = syscall.SIGTERM
	if err := startMariaDB(ctx, p, bin, o.Fsync, settings); err != nil {
		return nil, errors.Join(fmt.Errorf("backend: mariadb: start: %w", err), p.Close())
	}
	fsync := "fsync off"
	if o.Fsync {
		fsync = "fsync on"
	}
	addr := server.Loopback(p.Port)
	login := adminDSN(p.Password, p.Port)
	description := fmt.Sprintf("%s, a private process on %s (%s, %s%s)", p.Version, addr, bin, fsync, server.FormatSettings(settings))
	return p.Server(login+"test", description, starveMariaDB(login)), nil
}

// adminDSN names no database, because a test may drop it.
func adminDSN(password string, port int) string {
	return fmt.Sprintf("%s:%s@tcp(%s)/", mariaDBUser, password, server.Loopback(port))
}

// startMariaDB creates only the system tables, which saves most of the time of mariadb-install-db. The server that creates them cannot
// serve the test, because it has no event scheduler.
func startMariaDB(ctx context.Context, p *server.Process, bin string, fsync bool, settings []server.Setting) error {
	tables, err := readSystemTables(bin)
	if err != nil {
		return err
	}
	script, err := p.WriteSecret("init.sql", initScript(tables, p.Password))
	if err != nil {
		return err
	}
	p.Argv = func(port int) []string {
		argv := mariaDBArguments(bin, p.Dir, port, fsync)
		for _, s := range settings { // they come last, because MariaDB uses the last value of a setting
			argv = append(argv, "--"+s.String())
		}
		return argv
	}
	p.Ready = func(ctx context.Context, port, _ int) error {
		version, err := Probe(ctx, adminDSN(p.Password, port)) // no other server knows the password
		if err == nil {
			p.Version = version
		}
		return err
	}
	if err := p.Run(ctx, slices.Concat([]string{"/bin/sh", "-c", `exec "$@" --bootstrap <"$0"`, script}, p.Argv(0))...); err != nil {
		return fmt.Errorf("the server that creates the system tables ended at once: %w", err)
	}
	return p.StartOnFreePort(ctx)
}

// mariaDBArguments returns the command line. The server has a folder of its own for temporary tables, because each server deletes those
// of all others in its folder when it starts. A version of MariaDB that lacks one of the "loose" settings ignores it.
func mariaDBArguments(bin, dir string, port int, fsync bool) []string {
	argv := []string{
		bin, "--no-defaults", "--datadir=" + dir, "--tmpdir=" + dir, "--bind-address=127.0.0.1", fmt.Sprintf("--port=%d", port), "--socket=",
		"--skip-name-resolve", "--log-warnings=1", "--max-connections=200", "--max-connect-errors=4294967295",
		"--character-set-server=utf8mb4", "--collation-server=utf8mb4_general_ci", "--default-time-zone=+00:00",
		"--innodb-buffer-pool-size=32M", "--innodb-log-file-size=16M", "--key-buffer-size=1M", "--aria-pagecache-buffer-size=1M",
		"--loose-innodb-use-native-aio=0",
	}
	if !fsync {
		argv = append(argv, "--loose-innodb-flush-method=nosync", "--loose-debug-no-sync", "--innodb-flush-log-at-trx-commit=2")
	}
	return argv
}

// readSystemTables returns the script with which this version of MariaDB creates its system tables.
func readSystemTables(bin string) (string, error) {
	resolved, err := filepath.EvalSymlinks(bin)
	if err != nil {
		return "", err
	}
	for _, folder := range []string{"share/mysql", "share/mariadb", "share"} {
		for _, name := range []string{"mysql_system_tables.sql", "mariadb_system_tables.sql"} {
			text, err := os.ReadFile(filepath.Join(filepath.Dir(resolved), "..", folder, name))
			if err == nil {
				return string(text), nil
			}
		}
	}
	return "", fmt.Errorf("no file mysql_system_tables.sql beside %s", resolved)
}

// initScript needs FLUSH PRIVILEGES, because the server starts without accounts.
func initScript(tables, password string) string {
	return strings.Join([]string{
		"CREATE DATABASE mysql;", "USE mysql;", tables, "FLUSH PRIVILEGES;",
		fmt.Sprintf("CREATE USER %s@'127.0.0.1' IDENTIFIED BY '%s';", mariaDBUser, password),
		fmt.Sprintf("GRANT ALL PRIVILEGES ON *.* TO %s@'127.0.0.1' WITH GRANT OPTION;", mariaDBUser),
		"CREATE DATABASE test;", "",
	}, "\n")
}

// starveMariaDB connects as an administrator, because MariaDB reserves one connection for those.
func starveMariaDB(dsn string) server.ExhaustFunc {
	const tooManyConnections = 1040
	connect := func(ctx context.Context) (server.CloseFunc, error) {
		connector, err := quietConnector(dsn)
		if err != nil {
			return nil, err
		}
		conn, err := connector.Connect(ctx)
		if err != nil {
			return nil, err
		}
		return func(context.Context) error { return conn.Close() }, nil
	}
	return server.TakeConnections(connect, func(err error) bool { return errors.Is(err, &mysql.MySQLError{Number: tooManyConnections}) })
}

// Probe makes one attempt to talk to a server that the kit has started, and returns its product and version.
func Probe(ctx context.Context, dsn string) (version string, err error) {
	connector, err := quietConnector(dsn)
	if err != nil {
		return "", err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	err = db.QueryRowContext(ctx, "SELECT VERSION()").Scan(&version)
	return server.MariaDBVersion(version), err
}

func quietConnector(dsn string) (driver.Connector, error) {
	config, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, err
	}
	config.Logger = &mysql.NopLogger{} // it would log each attempt that fails
	return mysql.NewConnector(config)
}
