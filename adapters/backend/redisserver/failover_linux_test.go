package redisserver

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func startPair(t *testing.T, o server.Options) *Pair {
	t.Helper()
	p, err := StartPair(t.Context(), o)
	if errors.Is(err, server.ErrAbsent) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func connectTo(t *testing.T, s *server.Server) *redis.Client {
	t.Helper()
	client, err := singleConnectionClient(s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

func TestFailoverLosesOnlyWritesAfterLag(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	p := startPair(t, server.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const times = 20
	for i := range times {
		before, after := fmt.Sprintf("before:%d", i), fmt.Sprintf("after:%d", i)
		old, lost := p.Primary.Addr, int64(0)
		err := withClient(p.Primary, func(c *redis.Client) error {
			err := c.Set(ctx, before, i, 0).Err()
			if err := errors.Join(err, p.Lag(ctx)); err != nil {
				return err
			}
			at, err := replicationOffset(ctx, c, "master_repl_offset")
			if err := errors.Join(err, c.Set(ctx, after, strings.Repeat("x", 100), 0).Err()); err != nil {
				return err
			}
			now, err := replicationOffset(ctx, c, "master_repl_offset")
			lost = now - at
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		err = withClient(p.replica, func(c *redis.Client) error {
			if _, err := replicaOffset(ctx, c, old); err == nil {
				t.Errorf("round %d: the replica is still connected to the primary", i)
			}
			n, err := c.Exists(ctx, after).Result()
			if n != 0 {
				t.Errorf("round %d: the replica has a write from after the lag began", i)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		addr, err := p.Failover(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if addr == old || addr != p.Primary.Addr || lost < 100 {
			t.Errorf("round %d: from %s to %s (%s), %d bytes lost", i, old, addr, p.Primary.Addr, lost)
		}
		if checkListening(ctx, old) == nil {
			t.Errorf("round %d: the old primary's address still accepts connections", i)
		}
		client := connectTo(t, p.Primary)
		for key, want := range map[string]int64{before: 1, after: 0} {
			if n, err := client.Exists(ctx, key).Result(); err != nil || n != want {
				t.Errorf("round %d: %s: %d, %v; want %d", i, key, n, err, want)
			}
		}
		if err := p.Restore(ctx); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d rounds: each failover kept the write from before the lag and lost the one from after it", times)
}

// After Restore the replica has all data, whichever fault came before.
func TestRestoreRepairsPairAfterAnyFault(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	p := startPair(t, server.Options{Settings: []string{"appendonly=yes"}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := 0
	for name, fault := range map[string]func() error{
		"nothing":         func() error { return nil },
		"a lag":           func() error { return p.Lag(ctx) },
		"two lags":        func() error { return errors.Join(p.Lag(ctx), p.Restore(ctx), p.Lag(ctx)) },
		"a failover":      func() error { _, err := p.Failover(ctx); return err },
		"primary killed":  func() error { return p.Primary.Kill(ctx) },
		"replica stopped": func() error { return p.replica.Stop(ctx) },
	} {
		if err := fault(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := p.Restore(ctx); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		n++
		err := withClient(p.Primary, func(c *redis.Client) error { return c.Set(ctx, "k", n, 0).Err() })
		if err := errors.Join(err, p.waitForReplica(ctx)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got, err := connectTo(t, p.replica).Get(ctx, "k").Int(); err != nil || got != n {
			t.Errorf("%s: the replica has %d, %v; want %d", name, got, err, n)
		}
	}
	if err := p.Lag(ctx); err != nil {
		t.Fatal(err)
	}
	soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if err := p.Lag(soon); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "backend: redis pair: lag: ") {
		t.Errorf("Lag of a replica that lags already: %v", err)
	}
}

func TestUnavailablePairIsAbsentError(t *testing.T) {
	for _, o := range []server.Options{{Force: server.KindDSN, RedisURL: "redis://h"}, server.SearchOnly(server.Options{}, t.TempDir())} {
		if p, err := StartPair(t.Context(), o); !errors.Is(err, server.ErrAbsent) {
			t.Errorf("%v: %v, %v", o, p, err)
		}
	}
	if _, err := StartPair(t.Context(), server.Options{Settings: []string{"replicaof=h 1"}}); err == nil || errors.Is(err, server.ErrAbsent) {
		t.Errorf("a reserved setting: %v", err)
	}
}
