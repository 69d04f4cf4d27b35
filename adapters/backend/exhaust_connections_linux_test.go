package backend

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestStarvedPostgresRefusesConnectionsUntilRelease(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	s := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=30"}})
	ctx, warm := connect(t, s)
	gone, err := pgx.Connect(ctx, s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	release, err := s.Starve(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the connections were exhausted after %v", time.Since(begun))
	refused := func() bool {
		t.Helper()
		_, err := query(t, s, "SELECT 1::text")
		if err != nil && !strings.Contains(err.Error(), "SQLSTATE 53300") {
			t.Errorf("the server refused with another error: %v", err)
		}
		return err != nil
	}
	if !refused() {
		t.Error("the starved server accepted a connection")
	}
	if _, err := warm.Exec(ctx, "SELECT 1"); err != nil {
		t.Errorf("an open connection stopped working: %v", err)
	}
	if err := gone.Close(ctx); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the connection that was closed is taken again", func() bool {
		var n int
		err := warm.QueryRow(ctx, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'").Scan(&n)
		return err == nil && n == 30 && refused()
	})
	checkRelease(t, ctx, s, release)
	if _, err := query(t, s, "SELECT 1::text"); err != nil {
		t.Errorf("the released server refuses a connection: %v", err)
	}
}

func TestStarvedRedisRefusesConnectionsUntilRelease(t *testing.T) {
	t.Parallel()
	s := startServer(t, RealRedis, Options{Force: KindProcess})
	ctx := t.Context()
	warm, gone := redisClient(t, s), redisClient(t, s)
	before, err := warm.ConfigGet(ctx, "maxclients").Result()
	if err := errors.Join(err, gone.Ping(ctx).Err()); err != nil {
		t.Fatal(err)
	}
	release, err := s.Starve(ctx)
	if err != nil {
		t.Fatal(err)
	}
	gone.Close() // its connection must not become available either
	if err := redisClient(t, s).Ping(ctx).Err(); err == nil {
		t.Error("the starved server served a new client")
	}
	conn, err := net.Dial("tcp", s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if said, err := io.ReadAll(conn); !strings.Contains(string(said), "max number of clients reached") {
		t.Errorf("the first reply to a new connection was %q, %v", said, err)
	}
	if err := warm.Ping(ctx).Err(); err != nil {
		t.Errorf("an open connection stopped working: %v", err)
	}
	checkRelease(t, ctx, s, release)
	after, err := redisClient(t, s).ConfigGet(ctx, "maxclients").Result()
	if err != nil || after["maxclients"] != before["maxclients"] {
		t.Errorf("maxclients after the release: %v, %v; before: %v", after, err, before)
	}
}

// checkRelease releases the server from several goroutines, and starves it once more.
func checkRelease(t *testing.T, ctx context.Context, s *Server, release func(context.Context) error) {
	t.Helper()
	if _, err := s.Starve(ctx); !errors.Is(err, server.ErrStarved) {
		t.Errorf("a second starvation at the same time: %v", err)
	}
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if err := release(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	again, err := s.Starve(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := again(ctx); err != nil {
		t.Error(err)
	}
}

func TestKillEndsStarvation(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pg := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=10"}})
	red := startServer(t, RealRedis, Options{Force: KindProcess})
	maria := startServer(t, MariaDB, Options{Force: KindProcess, Settings: []string{"max_connections=10"}})
	for _, restarted := range []bool{true, false} {
		for _, s := range []*Server{pg, red, maria} {
			release, err := s.Starve(ctx)
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Kill(ctx); err != nil {
				t.Fatal(err)
			}
			if restarted {
				if err := s.Restart(ctx); err != nil { // it returns only after the server accepted a connection
					t.Fatal(err)
				}
			}
			if err := release(ctx); err != nil {
				t.Errorf("%s, restarted %v: %v", s.Name, restarted, err)
			}
		}
	}
}
