package backend

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// Every user of this machine can reach the port, and list the arguments of all processes.
func TestPrivateServersAskForPassword(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	pg := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=10"}})
	for _, login := range []string{"postgres@%s/postgres?", "postgres:wrong@%s/template1?", "postgres@%s/postgres?replication=database&"} {
		conn, err := pgx.Connect(t.Context(), fmt.Sprintf("postgres://"+login+"sslmode=disable", pg.Addr))
		if err == nil {
			conn.Close(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), "password") {
			t.Errorf("%s: got %v; want a request for a password", login, err)
		}
	}
	if hash, err := query(t, pg, "SELECT rolpassword FROM pg_authid WHERE rolname = 'postgres'"); err != nil || !strings.HasPrefix(hash, "md5") {
		t.Errorf("the password is kept as %.4s..., %v; want md5, because scram costs much at each connection", hash, err)
	}
	expectHiddenPassword(t, pg)

	pair, err := RedisPair(t.Context(), Options{})
	if errors.Is(err, ErrAbsent) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer pair.Close()
	mini, err := Miniredis(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer mini.Close()
	for _, s := range append(bothServers(pair), mini) {
		c := redis.NewClient(&redis.Options{Addr: s.Addr, MaxRetries: -1})
		defer c.Close()
		commands := [][]any{{"get", "k"}, {"eval", "return 1", "0"}}
		if server.ProcessOf(s) != nil {
			commands = append(commands, []any{"config", "set", "dir", "/tmp"})
			expectHiddenPassword(t, s)
		}
		for _, command := range commands {
			if err := c.Do(t.Context(), command...).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
				t.Errorf("%v: %v without a password: %v", s, command, err)
			}
		}
	}
}

// expectHiddenPassword checks that another user finds the password neither in a file nor in the list of processes.
func expectHiddenPassword(t *testing.T, s *Server) {
	t.Helper()
	password := []byte(server.ProcessOf(s).Password)
	if !strings.Contains(s.DSN(), server.ProcessOf(s).Password) || strings.Contains(fmt.Sprintf("%v %+v %#v", s, s, s), server.ProcessOf(s).Password) {
		t.Errorf("the password should be in the DSN and in no other text of %v", s)
	}
	if info, err := os.Stat(server.ProcessOf(s).Dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the server's folder: %v, %v; want one that is closed to others", info.Mode(), err)
	}
	arguments, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range arguments {
		if line, err := os.ReadFile(path); err == nil && bytes.Contains(line, password) { // an error: the process has ended
			t.Errorf("%s contains the password: %q", path, line)
		}
	}
	if log, err := os.ReadFile(server.ProcessOf(s).Log()); err != nil || bytes.Contains(log, password) {
		t.Errorf("the server's log contains the password, or %v", err)
	}
}
