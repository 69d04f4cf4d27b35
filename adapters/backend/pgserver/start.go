package pgserver

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const postgresRemedy = "install the Debian package postgresql (macOS: brew install postgresql@17), or set " + server.EnvPostgresDSN

// start creates a new database cluster and starts it: TCP on loopback only, a random password, locale C, UTF8, 200
// connections.
func start(ctx context.Context, o server.Options) (*server.Server, error) {
	settings, err := server.ParseSettings(server.NamePostgres, o.Settings)
	if err != nil {
		return nil, err
	}
	bin := findPostgres(server.SearchPath(o, usualFolders()...))
	if bin == "" {
		return nil, server.Missing(o, server.NamePostgres, postgresRemedy)
	}
	overrides, err := environmentOverrides()
	if err != nil {
		return nil, fmt.Errorf("backend: postgres: %w", err)
	}
	p, err := server.NewProcess(server.NamePostgres, "postgres")
	if err != nil {
		return nil, fmt.Errorf("backend: postgres: %w", err)
	}
	p.StopSignal = syscall.SIGINT // fast shutdown; SIGTERM would wait until the clients disconnect
	if err := startPostgres(ctx, p, bin, o.Fsync, settings, overrides); err != nil {
		return nil, errors.Join(fmt.Errorf("backend: postgres: start: %w", err), p.Close())
	}
	fsync := "fsync off"
	if o.Fsync {
		fsync = "fsync on"
	}
	url := postgresURL(p.Port, p.Password) + overrides
	return p.Server(url, fmt.Sprintf("%s, a private process on 127.0.0.1:%d (%s, %s%s)", p.Version, p.Port, bin, fsync, server.FormatSettings(settings)), starvePostgres(url)), nil
}

func postgresURL(port int, password string) string {
	return fmt.Sprintf("postgres://postgres:%s@127.0.0.1:%d/postgres?sslmode=disable", password, port)
}

func startPostgres(ctx context.Context, p *server.Process, bin string, fsync bool, settings []server.Setting, overrides string) error {
	data := filepath.Join(p.Dir, "data")
	secret, err := p.WriteSecret("password", p.Password+"\n")
	if err != nil {
		return err
	}
	// md5 is enough on loopback. With scram-sha-256, client and server would compute 4,096 hashes for each connection.
	initdb := []string{
		filepath.Join(bin, "initdb"), "-D", data, "-A", "md5", "--pwfile", secret, "-U", "postgres", "--encoding=UTF8", "--locale=C",
	}
	if !fsync {
		initdb = append(initdb, "-N")
	}
	if err := p.Run(ctx, initdb...); err != nil {
		return err
	}
	// With dynamic_shared_memory_type=mmap the segments are files in the server's folder and are removed with it. By
	// default a killed server leaves them in /dev/shm.
	p.Argv = func(port int) []string {
		argv := []string{
			filepath.Join(bin, "postgres"), "-D", data,
			"-c", "listen_addresses=127.0.0.1", "-c", "port=" + strconv.Itoa(port), "-c", "unix_socket_directories=",
			"-c", "max_connections=200", "-c", "fsync=" + strconv.FormatBool(fsync),
			"-c", "dynamic_shared_memory_type=mmap", "-c", "timezone=UTC", "-c", "log_timezone=UTC",
		}
		for _, s := range settings { // they come last, because Postgres uses the last value of a setting
			argv = append(argv, "-c", s.String())
		}
		return argv
	}
	p.Ready = func(ctx context.Context, port, _ int) error {
		conn, err := pgx.Connect(ctx, postgresURL(port, p.Password)+overrides)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		var answering string
		if err := conn.QueryRow(ctx, "SELECT current_setting('data_directory')").Scan(&answering); err != nil {
			return err
		}
		if answering != data {
			return fmt.Errorf("another server answers on port %d", port)
		}
		p.Version = server.Version(server.NamePostgres, conn.PgConn().ParameterStatus("server_version"))
		return nil
	}
	return p.StartOnFreePort(ctx)
}

// usualFolders lists the folders outside of PATH in which Homebrew, Postgres.app, Debian and Red Hat install Postgres.
func usualFolders() []string {
	return slices.Concat(server.Homebrew("opt/postgresql*/bin"), server.NewestFirst("/Applications/Postgres.app/Contents/Versions/*/bin"),
		server.NewestFirst("/usr/lib/postgresql/*/bin"), server.NewestFirst("/usr/pgsql-*/bin"))
}

// findPostgres returns the folder that holds initdb and postgres. PATH comes first, then the highest version. Wrapper
// scripts are the last choice, because the program that they start is unknown.
func findPostgres(folders []string) string {
	scripted := ""
	for _, dir := range folders {
		binary, err := filepath.EvalSymlinks(filepath.Join(dir, "postgres"))
		if err != nil || !server.IsExecutable(binary) {
			continue
		}
		for _, candidate := range []string{filepath.Dir(binary), dir} {
			if !server.IsExecutable(filepath.Join(candidate, "initdb")) || !server.IsExecutable(filepath.Join(candidate, "postgres")) {
				continue
			}
			if !isScript(filepath.Join(candidate, "postgres")) && !isScript(filepath.Join(candidate, "initdb")) {
				return candidate
			}
			scripted = cmp.Or(scripted, candidate)
		}
	}
	return scripted
}

func isScript(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, 2)
	n, _ := f.Read(head) // an unreadable file does not count as a script
	return bytes.Equal(head[:n], []byte("#!")) || strings.HasSuffix(path, ".sh")
}

// cloneAsStandby replaces a server's data by a base backup of the primary, and starts it as a standby.
func cloneAsStandby(ctx context.Context, primary, standby *server.Server) error {
	from, p := server.ProcessOf(primary), server.ProcessOf(standby)
	if err := p.Kill(ctx); err != nil {
		return err
	}
	// The folder itself stays: by its inode, Postgres finds and frees the shared memory of the killed server.
	data := filepath.Join(p.Dir, "data")
	entries, err := os.ReadDir(data)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(data, e.Name())))
	}
	if err != nil {
		return err
	}
	p.Password = from.Password
	secret, err := p.WriteSecret("pgpass-"+rand.Text(), "*:*:*:postgres:"+p.Password+"\n")
	if err != nil {
		return err
	}
	source := fmt.Sprintf("host=127.0.0.1 port=%d user=postgres passfile='%s'", from.Port, strings.ReplaceAll(secret, "'", `\'`))
	backup := filepath.Join(filepath.Dir(p.Argv(p.Port)[0]), "pg_basebackup")
	if err := p.Run(ctx, backup, "-d", source, "-D", data, "--write-recovery-conf", "--checkpoint=fast", "--no-sync", "--no-password"); err != nil {
		return err
	}
	return p.Restart(ctx)
}
