package backend

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func TestKilledPostgresKeepsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	s := startServer(t, Postgres, Options{Force: KindProcess})
	ctx, conn := connect(t, s)
	if _, err := conn.Exec(ctx, "CREATE TABLE t AS SELECT 7 AS n"); err != nil {
		t.Fatal(err)
	}
	if err := s.Restart(ctx); err == nil {
		t.Error("Restart of a running server succeeded")
	}
	before := serverProcesses(server.ProcessOf(s))
	if err := s.Kill(ctx); err != nil {
		t.Fatal(err)
	}
	for _, m := range before {
		if m.alive() {
			t.Errorf("process %v is alive after Kill", m)
		}
	}
	if _, err := query(t, s, "SELECT n::text FROM t"); err == nil {
		t.Error("a killed server answered")
	}
	if err := s.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	if got, err := query(t, s, "SELECT n::text FROM t"); err != nil || got != "7" {
		t.Errorf("after the restart: %q, %v", got, err)
	}
	// The killed server has leaked a System V shared memory segment. Close has to remove it.
	seen := snapshot(s)
	if err := errors.Join(s.Kill(ctx), s.Close()); err != nil {
		t.Fatal(err)
	}
	expectGone(t, seen)
}

func TestPausedPostgresContinuesAfterResume(t *testing.T) {
	t.Parallel()
	s := startServer(t, Postgres, Options{Force: KindProcess})
	ctx, conn := connect(t, s)
	if err := s.Pause(ctx); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		_, err := conn.Exec(ctx, "SELECT 1")
		done <- err
	}()
	select {
	case err := <-done:
		t.Errorf("a query ended during the pause: %v", err)
	case <-time.After(600 * time.Millisecond):
	}
	if err := s.Resume(ctx); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-done:
		if err != nil {
			t.Errorf("the query after the pause: %v", err)
		}
	case <-time.After(10 * time.Second):
		t.Error("the query did not continue after the pause")
	}
}

func TestKilledRedisLosesItsData(t *testing.T) {
	t.Parallel()
	s := startServer(t, Redis, Options{Force: KindProcess, Settings: []string{"appendonly=no"}})
	opts, err := redis.ParseURL(s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(opts)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := client.Set(ctx, "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Pause(ctx), s.Resume(ctx), s.Kill(ctx), s.Restart(ctx)); err != nil {
		t.Fatal(err)
	}
	if n, err := client.Exists(ctx, "k").Result(); err != nil || n != 0 {
		t.Errorf("after the restart: %d keys, %v", n, err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for what, fault := range map[string]func(context.Context) error{
		"kill": s.Kill, "restart": s.Restart, "pause": s.Pause, "resume": s.Resume,
	} {
		if err := fault(ctx); !errors.Is(err, server.ErrClosed) {
			t.Errorf("%s after Close: %v", what, err)
		}
	}
}
