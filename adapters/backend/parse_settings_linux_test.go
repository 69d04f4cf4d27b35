package backend

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/internal/redisoptions"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// singleConnectionClient returns a client that uses one connection and never retries.
func singleConnectionClient(url string) *redis.Client {
	o, err := redis.ParseURL(url)
	if err != nil {
		panic(err)
	}
	o.MaxRetries, o.PoolSize, o.ConnMaxIdleTime, o.ContextTimeoutEnabled = -1, 1, -1, true
	o.Protocol = 2
	redisoptions.DialOnce(o)
	return redis.NewClient(o)
}

func redisClient(t *testing.T, s *Server) *redis.Client {
	t.Helper()
	client := singleConnectionClient(s.DSN())
	t.Cleanup(func() { client.Close() })
	return client
}

func TestInvalidSettingIsRefused(t *testing.T) {
	for _, c := range []struct {
		get  func(context.Context, Options) (*Server, error)
		text string
		want string
	}{
		{Postgres, "synchronous_commit", "not name=value"}, {Postgres, "=off", "not name=value"}, {Postgres, "", "not name=value"},
		{Postgres, "a b=off", "not name=value"}, {Postgres, "-c=off", "not name=value"}, {Postgres, "work_mem=\n", "cannot carry"},
		{Postgres, "port=5432", "is reserved"}, {Postgres, "FSYNC=on", "is reserved"},
		{Redis, "dir=/tmp", "is reserved"}, {Redis, "requirepass=x", "is reserved"},
		{Redis, "appendonly=--bind", "cannot carry"},
		{MariaDB, "bind_address=0.0.0.0", "is reserved"}, {MariaDB, "loose-skip-grant=1", "is reserved"}, {MariaDB, "Port=1", "is reserved"},
	} {
		_, err := c.get(t.Context(), Options{Force: KindProcess, Settings: []string{c.text}})
		if err == nil || !strings.HasPrefix(err.Error(), "backend: ") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got error %v; it should contain %s", c.text, err, c.want)
		}
	}
	twice := Options{Force: KindProcess, Settings: []string{"work_mem=1MB", "Work_Mem=2MB"}}
	if _, err := Postgres(t.Context(), twice); err == nil || !strings.Contains(err.Error(), "twice") {
		t.Errorf("the same setting twice: %v", err)
	}
	existing := Options{PostgresDSN: "postgres://h/d", RedisURL: "redis://h", MariaDBDSN: "/d", Settings: []string{"a=b"}}
	for _, get := range []func(context.Context, Options) (*Server, error){Postgres, Redis, MariaDB} {
		if _, err := get(t.Context(), existing); err == nil || !strings.Contains(err.Error(), "existing server") {
			t.Errorf("settings for an existing server: %v", err)
		}
	}
	if s, err := Redis(t.Context(), server.SearchOnly(Options{Settings: []string{"appendonly=yes"}}, t.TempDir())); !errors.Is(err, ErrAbsent) {
		t.Errorf("settings without a real Redis: %v, %v", s, err)
	}
}

func TestUnknownSettingReportsServerLog(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	for name, get := range map[string]func(context.Context, Options) (*Server, error){
		NamePostgres: Postgres, NameRedis: Redis, NameMariaDB: MariaDB,
	} {
		t.Run(name, func(t *testing.T) {
			s, err := get(t.Context(), Options{Force: KindProcess, Settings: []string{"frobs=12"}})
			switch {
			case errors.Is(err, ErrAbsent):
				t.Skip(err)
			case err == nil:
				s.Close()
				t.Errorf("%v started with an unknown setting", s)
			case !strings.Contains(err.Error(), "ended at once") || !strings.Contains(err.Error(), "frobs"):
				t.Error(err)
			}
		})
	}
}

func TestPostgresKeepsSettingsAndDataOverStop(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	s := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"synchronous_commit=off", "max_connections=20"}})
	if !strings.Contains(s.Description, "synchronous_commit=off, max_connections=20") {
		t.Error(s)
	}
	ctx, conn := connect(t, s) // stays open, because a fast shutdown does not wait for clients
	if _, err := conn.Exec(ctx, "CREATE TABLE t AS SELECT 7 AS n"); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		for setting, want := range map[string]string{"synchronous_commit": "off", "max_connections": "20"} {
			if got, err := query(t, s, "SELECT current_setting('"+setting+"')"); err != nil || got != want {
				t.Errorf("%s = %q, %v; want %q", setting, got, err, want)
			}
		}
		checkStop(t, s, "database system is shut down")
		if got, err := query(t, s, "SELECT n::text FROM t"); err != nil || got != "7" {
			t.Errorf("after the restart: %q, %v", got, err)
		}
	}
}

func TestRedisWithAppendOnlyFileKeepsDataOverStopAndKill(t *testing.T) {
	t.Parallel()
	for _, fsync := range []string{"everysec", "always"} {
		s := startServer(t, RealRedis, Options{Force: KindProcess, Settings: []string{"appendonly=yes", "appendfsync=" + fsync, "save=3600 1"}})
		if !strings.Contains(s.Description, "appendonly=yes, appendfsync="+fsync) || strings.Contains(s.Description, "forgets") {
			t.Error(s)
		}
		client := redisClient(t, s)
		if got, err := client.ConfigGet(t.Context(), "*").Result(); err != nil || got["appendfsync"] != fsync || got["save"] != "3600 1" {
			t.Errorf("appendfsync %q, save %q, %v", got["appendfsync"], got["save"], err)
		}
		if err := client.Set(t.Context(), "k", "v", 0).Err(); err != nil {
			t.Fatal(err)
		}
		checkStop(t, s, "bye bye")
		if fsync == "always" {
			if err := errors.Join(s.Kill(t.Context()), s.Restart(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := redisClient(t, s).Get(t.Context(), "k").Result(); err != nil || got != "v" {
			t.Errorf("%s: after the restart: %q, %v", fsync, got, err)
		}
	}
}

// checkStop stops a server, expects the line that it logs only at a clean shutdown, and starts it again.
func checkStop(t *testing.T, s *Server, word string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Pause(ctx); err != nil {
		t.Fatal(err)
	}
	if err := s.Stop(ctx); err == nil || !strings.Contains(err.Error(), "paused") {
		t.Errorf("Stop of a paused server: %v", err)
	}
	if err := s.Resume(ctx); err != nil {
		t.Fatal(err)
	}
	members := serverProcesses(server.ProcessOf(s))
	if err := s.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		if m.alive() {
			t.Errorf("process %v lives after Stop", m)
		}
	}
	if log, err := os.ReadFile(server.ProcessOf(s).Log()); err != nil || !strings.Contains(string(log), word) {
		t.Errorf("the log does not contain %q (%v): %s", word, err, log)
	}
	if err := s.Stop(ctx); err == nil || !strings.Contains(err.Error(), "not running") {
		t.Errorf("Stop of a stopped server: %v", err)
	}
	if err := s.Restart(ctx); err != nil {
		t.Fatal(err)
	}
}
