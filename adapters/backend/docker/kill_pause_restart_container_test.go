package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// waitTimeout is long enough for a busy machine and for the three seconds that the cleanup process may search.
const waitTimeout = 30 * time.Second

// These tests go the whole way: package backend compiles this command and starts it.

func TestPostgresContainerSurvivesKillPauseRestart(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	s := startServer(t, backend.Postgres)
	query := func(ctx context.Context, sql string) error {
		conn, err := pgx.Connect(ctx, s.DSN())
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		_, err = conn.Exec(ctx, sql)
		return err
	}
	checkKillPauseRestart(t, s,
		func(ctx context.Context) error { return query(ctx, "create table kept (a int)") },
		func(ctx context.Context) error { return query(ctx, "select a from kept") })
}

func TestMariaDBContainerSurvivesKillPauseRestart(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	s := startServer(t, backend.MariaDB)
	config, err := mysql.ParseDSN(s.DSN())
	if err != nil {
		t.Fatal("the DSN cannot be parsed") // it holds a password
	}
	config.Logger = &mysql.NopLogger{} // it would log each attempt at a killed server
	connector, err := mysql.NewConnector(config)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	execute := func(statement string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := db.ExecContext(ctx, statement)
			return err
		}
	}
	checkKillPauseRestart(t, s, execute("CREATE TABLE kept (a INT)"), execute("SELECT a FROM kept"))
}

func TestRedisContainerSurvivesKillPauseRestart(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	s := startServer(t, backend.RealRedis)
	at, err := url.Parse(s.DSN())
	if err != nil {
		t.Fatal("the DSN cannot be parsed") // it holds a password
	}
	password, _ := at.User.Password()
	call := func(ctx context.Context, command, want string) error {
		var dialer net.Dialer
		conn, err := dialer.DialContext(ctx, "tcp", s.Addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		if _, err := fmt.Fprintf(conn, "PING\r\nAUTH %s\r\n%s\r\n", password, command); err != nil {
			return err
		}
		answers := bufio.NewReader(conn)
		for _, want := range []string{"-NOAUTH", "+OK"} {
			if line, err := answers.ReadString('\n'); err != nil || !strings.HasPrefix(line, want) {
				return fmt.Errorf("%q, %w; want %s", line, err, want)
			}
		}
		answer, err := answers.ReadString('\n')
		if err == nil && strings.TrimSpace(answer) != want {
			err = fmt.Errorf("%s was answered with %q", command, answer)
		}
		return err
	}
	checkKillPauseRestart(t, s,
		func(ctx context.Context) error { return call(ctx, "SET kept a", "+OK") },
		func(ctx context.Context) error { return call(ctx, "STRLEN kept", ":1") })
}

// checkKillPauseRestart breaks a server in every way and closes it. read succeeds only if the server has what write wrote.
func checkKillPauseRestart(t *testing.T, s *backend.Server, write, read func(context.Context) error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	id := containerOf(t, s)
	published := dockerOutput(t, "port", id)
	if s.Kind != backend.KindDocker || strings.TrimSpace(published[strings.Index(published, "-> ")+3:]) != s.Addr || !strings.HasPrefix(s.Addr, "127.0.0.1:") {
		t.Errorf("kind %s at %s, published: %s", s.Kind, s.Addr, published)
	}
	volumes := volumesOf(t, id)
	must := func(what string, do func(context.Context) error) {
		t.Helper()
		if err := do(ctx); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	silent := func(when string) {
		t.Helper()
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := read(short); err == nil {
			t.Errorf("the %s server answers", when)
		}
	}
	must("write", write)
	if err := s.Restart(ctx); err == nil || !strings.Contains(err.Error(), "still running") {
		t.Errorf("Restart of a running server: %v", err)
	}
	must("pause", s.Pause)
	must("pause again", s.Pause)
	silent("paused")
	must("resume", s.Resume)
	must("resume again", s.Resume)
	must("read", read)
	must("kill", s.Kill)
	must("kill again", s.Kill)
	silent("killed")
	if err := s.Pause(ctx); err == nil {
		t.Error("Pause of a killed server succeeded")
	}
	addr := s.Addr
	must("restart", s.Restart)
	must("read what was written before the kill", read)
	must("pause", s.Pause)
	must("kill a paused server", s.Kill)
	must("restart", s.Restart)
	must("read", read)
	if s.Addr != addr {
		t.Errorf("the restart changed the address from %s to %s", addr, s.Addr)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	expectRemoved(t, id, volumes)
	if err := s.Kill(ctx); err == nil || !strings.Contains(err.Error(), "was closed") {
		t.Errorf("kill after close: %v", err)
	}
	silent("closed") // another process may already listen on its port
}

// startServer starts a server in a container, or skips the test.
func startServer(t *testing.T, get func(context.Context, backend.Options) (*backend.Server, error)) *backend.Server {
	t.Helper()
	s, err := get(t.Context(), containerOptions(t))
	if errors.Is(err, backend.ErrAbsent) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Log(s)
	return s
}

// containerOptions returns Options for a container, with the images from the environment.
func containerOptions(t *testing.T) backend.Options {
	t.Helper()
	t.Setenv(backend.EnvPull, "never")
	o, err := backend.FromEnv()
	if err != nil {
		t.Fatal(err)
	}
	o.Force, o.StartTimeout = backend.KindDocker, time.Minute
	return o
}

func containerOf(t *testing.T, s *backend.Server) string {
	t.Helper()
	_, after, _ := strings.Cut(s.Description, "in container ")
	id, _, found := strings.Cut(after, " of ")
	if !found {
		t.Fatalf("no container in %q", s.Description)
	}
	return id
}

func dockerOutput(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).Output()
	if err != nil {
		t.Fatalf("docker %v: %v", args, err)
	}
	return strings.TrimSpace(string(out))
}

func volumesOf(t *testing.T, id string) []string {
	t.Helper()
	return strings.Fields(dockerOutput(t, "inspect", "-f", "{{range .Mounts}}{{.Name}} {{end}}", id))
}

func expectRemoved(t *testing.T, id string, volumes []string) {
	t.Helper()
	eventually(t, "container "+id+" is removed", func() bool {
		return dockerOutput(t, "ps", "-aq", "--filter", "id="+id) == ""
	})
	// The engine removes the container first and its volumes afterwards.
	for _, v := range volumes {
		eventually(t, "volume "+v+" of container "+id+" is removed", func() bool {
			return !slices.Contains(strings.Fields(dockerOutput(t, "volume", "ls", "-q")), v)
		})
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(waitTimeout); !holds(); <-poll.C {
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %s", waitTimeout, what)
		}
	}
}

func TestMissingEngineOrImageIsNamed(t *testing.T) {
	o := containerOptions(t)
	if _, err := findEngine(t.Context()); err != nil {
		t.Logf("no Docker engine (%v): the check for a missing image is skipped", err)
	} else {
		o.PostgresImage = "effectonce/no-such-image"
		_, err := backend.Postgres(t.Context(), o)
		for _, want := range []string{"effectonce/no-such-image", "ci/image/build", backend.EnvPostgresImage} {
			if !errors.Is(err, backend.ErrAbsent) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v; want an Absent error that names %s", err, want)
			}
		}
	}
	t.Setenv("DOCKER_HOST", "unix://"+t.TempDir()+"/no.sock")
	s, err := backend.RealRedis(t.Context(), o)
	if err == nil {
		s.Close()
	}
	if !errors.Is(err, backend.ErrAbsent) || !strings.Contains(err.Error(), "no Docker engine") {
		t.Errorf("got %v; want an Absent error for the engine", err)
	}
	t.Log(err)
}

func TestWrongArgumentsAreRefused(t *testing.T) {
	for _, args := range [][]string{{}, {"postgres"}, {"-images", "a"}, {"-images", "a", "mysql"}, {"-images", "a", "redis", "postgres"}} {
		if err := run(args, "", strings.NewReader(""), noOutput{t}); err == nil {
			t.Errorf("arguments %q were accepted", args)
		}
	}
}

// noOutput fails the test if anything is written to it.
type noOutput struct{ t *testing.T }

func (f noOutput) Write(p []byte) (int, error) {
	f.t.Errorf("unexpected output: %s", p)
	return 0, os.ErrClosed
}
