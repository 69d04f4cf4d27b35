package backend

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func startServer(t *testing.T, get func(context.Context, Options) (*Server, error), o Options) *Server {
	t.Helper()
	s, err := get(t.Context(), o)
	if errors.Is(err, ErrAbsent) {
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
	return s
}

func query(t *testing.T, s *Server, sql string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, s.DSN())
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	var answer string
	err = conn.QueryRow(ctx, sql).Scan(&answer)
	return answer, err
}

// connect opens a connection to the server, and returns a context that bounds the test's calls.
func connect(t *testing.T, s *Server) (context.Context, *pgx.Conn) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	conn, err := pgx.Connect(ctx, s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second) // the test's own context has ended
		defer cancel()
		conn.Close(ctx)
	})
	return ctx, conn
}

func TestPrivatePostgresHasDocumentedSettings(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	for _, fsync := range []bool{false, true} {
		s := startServer(t, Postgres, Options{Force: KindProcess, Fsync: fsync})
		word := map[bool]string{false: "off", true: "on"}[fsync]
		for setting, want := range map[string]string{
			"max_connections": "200", "fsync": word, "listen_addresses": "127.0.0.1", "unix_socket_directories": "",
			"server_encoding": "UTF8", "lc_collate": "C", "TimeZone": "UTC",
		} {
			if got, err := query(t, s, "SELECT current_setting('"+setting+"')"); err != nil || got != want {
				t.Errorf("fsync %v: %s = %q, %v; want %q", fsync, setting, got, err, want)
			}
		}
		if !strings.Contains(s.Description, "fsync "+word) || !strings.Contains(s.Description, s.Addr) {
			t.Errorf("Description %q does not contain fsync %s and %s", s.Description, word, s.Addr)
		}
		if os.Geteuid() == 0 {
			for _, m := range serverProcesses(server.ProcessOf(s)) {
				info, err := os.Stat(fmt.Sprintf("/proc/%v", m))
				if errors.Is(err, os.ErrNotExist) {
					continue // a backend that has ended in the meantime
				}
				if err != nil || ownerOf(info) == 0 {
					t.Errorf("process %v runs as root (%v)", m, err)
				}
			}
		}
	}
}

// writeScript writes a shell script that replaces a server binary.
func writeScript(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}

func TestFailedStartReportsServerLog(t *testing.T) {
	t.Parallel()
	dir := tempFolder(t)
	writeScript(t, dir, "redis-server", "echo starting; echo 'no more frobs' >&2; exit 7")
	_, err := Redis(t.Context(), server.SearchOnly(Options{Force: KindProcess}, dir))
	if err == nil || !strings.Contains(err.Error(), "no more frobs") || !strings.Contains(err.Error(), "exit status 7") {
		t.Errorf("error %v", err)
	}
	writeScript(t, dir, "initdb", "echo 'no space for a cluster'; exit 1")
	writeScript(t, dir, "postgres", "exit 1")
	_, err = Postgres(t.Context(), server.SearchOnly(Options{Force: KindProcess}, dir))
	if err == nil || !strings.Contains(err.Error(), "no space for a cluster") {
		t.Errorf("error %v", err)
	}
}

func TestStartTimesOutIfServerNeverAnswers(t *testing.T) {
	dir := tempFolder(t)
	writeScript(t, dir, "redis-server", "echo 'thinking'; exec sleep 60")
	start := time.Now()
	_, err := Redis(t.Context(), server.SearchOnly(Options{Force: KindProcess, StartTimeout: 300 * time.Millisecond}, dir))
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "thinking") {
		t.Errorf("got error %v; want a timeout with the server's log", err)
	}
	if took := time.Since(start); took > 10*time.Second {
		t.Errorf("the start failed only after %v", took)
	}
}

// Another process may take the port between the choice and the start. The server then logs that and exits, and the start
// tries another port. Meanwhile the other process may answer on the port; it must not be mistaken for the new server.
func TestStartRetriesIfPortIsTaken(t *testing.T) {
	t.Parallel()
	real := startServer(t, Redis, Options{Force: KindProcess})
	dir := tempFolder(t)
	count := filepath.Join(dir, "count")
	if err := os.WriteFile(count, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(count, 0o666); err != nil {
		t.Fatal(err)
	}
	// The first two starts get the port of a running server.
	_, taken, err := net.SplitHostPort(real.Addr)
	if err != nil {
		t.Fatal(err)
	}
	binary := server.ProcessOf(real).Argv(0)[0]
	writeScript(t, dir, "redis-server", fmt.Sprintf(`echo x >> %[1]s
[ "$(wc -l < %[1]s)" -gt 2 ] || exec %[3]s "$@" --port %[2]s
exec %[3]s "$@"`, count, taken, binary))
	s, err := Redis(t.Context(), server.SearchOnly(Options{Force: KindProcess}, dir))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if tries, err := os.ReadFile(count); err != nil || strings.Count(string(tries), "x") != 3 {
		t.Errorf("tries %q, %v; want 3", tries, err)
	}

	writeScript(t, dir, "redis-server", "exec "+binary+" \"$@\" --port "+taken)
	_, err = Redis(t.Context(), server.SearchOnly(Options{Force: KindProcess}, dir))
	if !errors.Is(err, server.ErrPortTaken) {
		t.Errorf("a port that is always taken: got error %v", err)
	}
}

// The cleanup asks Postgres to stop before it kills it. A Postgres that ignores the request is killed.
func TestServerThatIgnoresStopIsKilled(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	tmp, dir := tempFolder(t), tempFolder(t)
	t.Setenv("TMPDIR", tmp)
	writeScript(t, dir, "initdb", "mkdir data")
	writeScript(t, dir, "postgres", "cd data; trap '' QUIT TERM; echo $$ > postmaster.pid; exec sleep 300")
	_, err := Postgres(t.Context(), server.SearchOnly(Options{Force: KindProcess, StartTimeout: time.Second}, dir))
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v", err)
	}
	if rest, err := os.ReadDir(tmp); err != nil || len(rest) > 0 {
		t.Errorf("the temporary folder is not empty: %v, %v", rest, err)
	}
	links, err := filepath.Glob("/proc/[0-9]*/cwd")
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range links {
		if cwd, err := os.Readlink(link); err == nil && strings.HasPrefix(cwd, tmp) {
			t.Errorf("%s still works in %s", link, cwd)
		}
	}
}

func TestOtherServerOnPortIsRecognized(t *testing.T) {
	real := startServer(t, Redis, Options{Force: KindProcess})
	p := server.ProcessOf(real)
	pid := serverProcesses(p)[0].Pid
	if err := p.Ready(t.Context(), p.Port, pid); err != nil {
		t.Fatal(err)
	}
	if err := p.Ready(t.Context(), p.Port, pid+1); err == nil || !strings.Contains(err.Error(), "another server") {
		t.Errorf("error %v", err)
	}
}

func ownerOf(info os.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }
