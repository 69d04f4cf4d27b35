//go:build unix

package mariadbserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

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
	dsn := fmt.Sprintf("%s:%s@tcp(%s)/test", mariaDBUser, p.Password, addr)
	description := fmt.Sprintf("mariadb, a private process on %s (%s, %s%s)", addr, bin, fsync, server.FormatSettings(settings))
	return p.Server(dsn, description, starveMariaDB(addr, p.Password)), nil
}

// startMariaDB lets the first start create the system tables, which saves the time of mariadb-install-db.
func startMariaDB(ctx context.Context, p *server.Process, bin string, fsync bool, settings []server.Setting) error {
	tables, err := readSystemTables(bin)
	if err != nil {
		return err
	}
	script, err := p.WriteSecret("init.sql", initScript(tables, p.Password))
	if err != nil {
		return err
	}
	first := true
	p.Argv = func(port int) []string {
		argv := mariaDBArguments(bin, p.Dir, port, fsync)
		if first {
			// The server accepts connections only after the script. The script ends the effect of skip-grant-tables.
			argv = append(argv, "--skip-grant-tables", "--init-file="+script)
		}
		for _, s := range settings { // they come last, because MariaDB uses the last value of a setting
			argv = append(argv, "--"+s.String())
		}
		return argv
	}
	p.Ready = func(ctx context.Context, port, _ int) error {
		return checkMariaDB(ctx, server.Loopback(port), p.Password)
	}
	if err := p.StartOnFreePort(ctx); err != nil {
		return err
	}
	first = false
	return nil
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

// initScript ends with a checkpoint, because InnoDB cannot recover a new data file of which it has written nothing yet. The
// server may be killed at any moment after its start.
func initScript(tables, password string) string {
	return strings.Join([]string{
		"CREATE DATABASE mysql;", "USE mysql;", tables, "FLUSH PRIVILEGES;",
		fmt.Sprintf("CREATE USER %s@'127.0.0.1' IDENTIFIED BY '%s';", mariaDBUser, password),
		fmt.Sprintf("GRANT ALL PRIVILEGES ON *.* TO %s@'127.0.0.1' WITH GRANT OPTION;", mariaDBUser),
		"CREATE DATABASE test;", "SET GLOBAL innodb_log_checkpoint_now=ON;", "",
	}, "\n")
}

// checkMariaDB logs in. Only this very server knows the password. If its first start went wrong, it might accept every
// password, so a wrong one has to be refused.
func checkMariaDB(ctx context.Context, addr, password string) error {
	conn, err := loginToMariaDB(ctx, addr, mariaDBUser, "not "+password)
	if err == nil {
		return errors.Join(errors.New("the server accepts a wrong password"), conn.Close())
	}
	if !hasMariaDBCode(err, mariaDBAccessDenied) {
		return err
	}
	if conn, err = loginToMariaDB(ctx, addr, mariaDBUser, password); err != nil {
		return err
	}
	return conn.Close()
}

// starveMariaDB connects as an administrator, because MariaDB reserves one connection for those.
func starveMariaDB(addr, password string) server.ExhaustFunc {
	connect := func(ctx context.Context) (server.CloseFunc, error) {
		conn, err := loginToMariaDB(ctx, addr, mariaDBUser, password)
		if err != nil {
			return nil, err
		}
		return func(context.Context) error { return conn.Close() }, nil
	}
	return server.TakeConnections(connect, func(err error) bool { return hasMariaDBCode(err, mariaDBTooManyConnections) })
}
