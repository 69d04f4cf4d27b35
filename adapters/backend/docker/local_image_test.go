package main

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/effectonce/effectonce/adapters/backend/mariadbserver"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// localEngine returns a Docker engine that has the image of ci/image/build. Containers with the returned label are removed
// at the end of the test, even if the test is killed.
func localEngine(t *testing.T) (e *engine, label string) {
	t.Helper()
	e, err := findEngine(t.Context())
	if err != nil {
		t.Skip("start Docker, and run go test with -count=1: ", err)
	}
	t.Cleanup(func() { e.provider.Close() })
	found, err := e.Has(t.Context(), localImage)
	if err != nil {
		t.Fatal(err)
	}
	if !found {
		t.Skip("run bash ci/image/build to make " + localImage + ", and then go test with -count=1")
	}
	w, err := startCleanupProcess(e)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := w.finish(true); err != nil {
			t.Error(err)
		}
	})
	return e, w.label
}

const localImage = "effectonce/servers"

func TestFailedStartReportsServerLog(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	e, label := localEngine(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	k := postgres(false, "x")
	k.argv = append(k.argv, "-c", "no_such_setting=1")
	if _, err := e.start(ctx, k, localImage, label); err == nil || !strings.Contains(err.Error(), "no_such_setting") {
		t.Errorf("got %v; want the server's message about no_such_setting", err)
	}
}

// The local image stands in for the official images, so it has to follow their documentation: the same variables, and the
// log lines that users wait for.
func TestLocalImageBehavesLikeOfficialImages(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	_, label := localEngine(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	run := func(port string, env map[string]string, argv []string, lines int, line string) string {
		t.Helper()
		c, err := testcontainers.Run(ctx, localImage, testcontainers.WithLabels(map[string]string{runLabel: label}),
			testcontainers.WithEnv(env), testcontainers.WithCmd(argv...), localhost().publish(port, 0),
			testcontainers.WithWaitStrategy(wait.ForLog(line).WithOccurrence(lines).WithStartupTimeout(time.Minute)))
		if err != nil {
			t.Fatal(err)
		}
		mapped, err := c.MappedPort(ctx, port)
		if err != nil {
			t.Fatal(err)
		}
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(mapped.Num()))) // c.Host differs if the test runs in a container
	}
	owner := map[string]string{"POSTGRES_PASSWORD": "it's secret", "POSTGRES_USER": "the owner", "POSTGRES_DB": "Shop \"1\""}
	addr := run("5432/tcp", owner, []string{"-c", "max_connections=7"}, 2, "database system is ready to accept connections")
	dsn := func(password string) string {
		u := url.URL{Scheme: "postgres", User: url.UserPassword("the owner", password), Host: addr, Path: "/Shop \"1\"", RawQuery: "sslmode=disable"}
		return u.String()
	}
	if conn, err := pgx.Connect(ctx, dsn("wrong")); err == nil {
		conn.Close(ctx)
		t.Error("Postgres accepted a wrong password")
	}
	conn, err := pgx.Connect(ctx, dsn("it's secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	var most string
	if err := conn.QueryRow(ctx, "show max_connections").Scan(&most); err != nil || most != "7" {
		t.Errorf("max_connections %q, %v; want 7", most, err)
	}
	addr = run("6379/tcp", nil, []string{"redis-server", "--maxclients", "9"}, 1, "Ready to accept connections")
	if version, err := probeRedis(ctx, addr, ""); err != nil {
		t.Errorf("redis %s: %v", version, err)
	}
	root := map[string]string{"MARIADB_ROOT_PASSWORD": `it's \secret`, "MARIADB_DATABASE": "the `shop`"}
	addr = run("3306/tcp", root, []string{"mariadbd", "--max-connections=17"}, 1, "ready for connections")
	config := mysql.Config{User: "root", Passwd: root["MARIADB_ROOT_PASSWORD"], Net: "tcp", Addr: addr, DBName: root["MARIADB_DATABASE"], AllowNativePasswords: true}
	if version, err := mariadbserver.Probe(ctx, config.FormatDSN()); err != nil {
		t.Errorf("mariadb %s: %v", version, err)
	}
	config.Passwd = "wrong"
	if _, err := mariadbserver.Probe(ctx, config.FormatDSN()); err == nil {
		t.Error("MariaDB accepted a wrong password")
	}
}
