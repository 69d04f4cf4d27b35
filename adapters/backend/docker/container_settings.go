package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/backend/mariadbserver"
)

// serverConfig holds what differs between the servers. The images take the same variables and arguments as the official
// ones.
type serverConfig struct {
	name       string
	port       string // inside the container
	env        map[string]string
	files      map[string]string // by path; they are written before the server starts
	argv       []string
	durability string // which crashes the data survives, for the description
	dsn        func(addr string) string
	// probe makes one attempt to talk to the server, and returns its product and version.
	probe func(ctx context.Context, addr string) (string, error)
}

// configFor returns the settings for a server with a random password, because every user of this machine can reach its port.
func configFor(a arguments) (serverConfig, error) {
	switch a.server {
	case "postgres":
		return postgres(a.fsync, rand.Text()), nil
	case "redis":
		return redis(rand.Text()), nil
	case "rabbitmq":
		return rabbitmq(rand.Text()), nil
	case "mariadb":
		return mariadb(a.fsync, rand.Text()), nil
	}
	return serverConfig{}, fmt.Errorf("docker: unknown server %q; it knows only postgres, redis, mariadb and rabbitmq", a.server)
}

// postgres is configured like the private process of package backend. md5 is enough on loopback, and far cheaper for each
// connection than scram-sha-256.
func postgres(fsync bool, password string) serverConfig {
	dsn := func(addr string) string {
		return "postgres://postgres:" + password + "@" + addr + "/postgres?sslmode=disable"
	}
	return serverConfig{
		name: "postgres", port: "5432/tcp", durability: durabilityOf(fsync),
		env: map[string]string{
			"POSTGRES_PASSWORD":         password,
			"POSTGRES_HOST_AUTH_METHOD": "md5",
			"POSTGRES_INITDB_ARGS":      "--encoding=UTF8 --locale=C --auth=md5", // keeps the password as md5, too
		},
		argv: []string{
			"postgres", "-c", "max_connections=200", "-c", "fsync=" + strconv.FormatBool(fsync),
			"-c", "timezone=UTC", "-c", "log_timezone=UTC",
		},
		dsn:   dsn,
		probe: func(ctx context.Context, addr string) (string, error) { return probePostgres(ctx, dsn(addr)) },
	}
}

// redis keeps all acknowledged writes if it is killed, because it hands each one to the kernel before it answers. A crash
// of the machine may lose them, as with Postgres without fsync.
func redis(password string) serverConfig {
	const settings = "/effectonce.conf" // as an argument, the password would be in the machine's list of processes
	return serverConfig{
		name: "redis", port: "6379/tcp", durability: "append-only file without fsync",
		files: map[string]string{settings: "requirepass " + password + "\n"},
		argv:  []string{"redis-server", settings, "--save", "", "--appendonly", "yes", "--appendfsync", "no"},
		dsn:   func(addr string) string { return "redis://:" + password + "@" + addr + "/0" },
		probe: func(ctx context.Context, addr string) (string, error) {
			return probeRedis(ctx, addr, "AUTH "+password+"\r\n")
		},
	}
}

const mariaDBCollation = "--collation-server=utf8mb4_general_ci"

// mariadb is configured like the private process of package backend. It sends no name to a name server, because that may not
// answer in a container.
func mariadb(fsync bool, password string) serverConfig {
	dsn := func(addr string) string { return "root:" + password + "@tcp(" + addr + ")/test" }
	argv := []string{
		"mariadbd", "--skip-name-resolve", "--max-connections=200", "--max-connect-errors=4294967295",
		"--character-set-server=utf8mb4", mariaDBCollation, "--default-time-zone=+00:00",
		"--innodb-buffer-pool-size=32M", "--loose-innodb-log-file-size=16M", "--loose-innodb-use-native-aio=0",
	}
	if !fsync {
		argv = append(argv, "--loose-innodb-flush-method=nosync", "--loose-debug-no-sync", "--innodb-flush-log-at-trx-commit=2", "--sync-binlog=0")
	}
	return serverConfig{
		name: "mariadb", port: "3306/tcp", durability: durabilityOf(fsync), argv: argv, dsn: dsn,
		env:   map[string]string{"MARIADB_ROOT_PASSWORD": password, "MARIADB_DATABASE": "test"},
		probe: func(ctx context.Context, addr string) (string, error) { return mariadbserver.Probe(ctx, dsn(addr)) },
	}
}

// withMysqld adapts the settings of [mariadb] to an image that runs mysqld, such as mysql. The server keeps its own collation,
// because that decides which keys are duplicates.
func withMysqld(k serverConfig) serverConfig {
	options := slices.DeleteFunc(slices.Clone(k.argv[1:]), func(option string) bool { return option == mariaDBCollation })
	k.argv = append([]string{"mysqld"}, options...)
	k.env = map[string]string{
		"MYSQL_ROOT_PASSWORD": k.env["MARIADB_ROOT_PASSWORD"],
		"MYSQL_DATABASE":      k.env["MARIADB_DATABASE"],
		"MYSQL_ROOT_HOST":     "%",
	}
	return k
}

func durabilityOf(fsync bool) string {
	if fsync {
		return "fsync on"
	}
	return "fsync off"
}

func probePostgres(ctx context.Context, dsn string) (string, error) {
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	var version string
	err = conn.QueryRow(ctx, "SELECT current_setting('server_version')").Scan(&version)
	return servers.Version(servers.NamePostgres, version), err
}

// probeRedis speaks the protocol itself, because go-redis would log each attempt that comes too early. login is sent first.
func probeRedis(ctx context.Context, addr, login string) (string, error) {
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return "", err
		}
	}
	// While Redis loads its data it refuses PING, but answers INFO.
	if _, err := conn.Write([]byte(login + "PING\r\nINFO server\r\n")); err != nil {
		return "", err
	}
	var info string
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		line := strings.TrimSpace(lines.Text())
		if strings.HasPrefix(line, "-") {
			return "", fmt.Errorf("redis answers %s", line)
		}
		if info += line + "\n"; line == "" && strings.Contains(info, "redis_version:") {
			return servers.RedisVersion(info), nil
		}
	}
	return "", fmt.Errorf("%s reports no version", addr)
}
