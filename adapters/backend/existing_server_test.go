package backend

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// expectFastFailure checks that get fails within seconds, names the variable and hides the password.
func expectFastFailure(t *testing.T, name string, get func(context.Context, Options) (*Server, error), o Options) {
	t.Helper()
	start := time.Now()
	s, err := get(t.Context(), o)
	if err == nil {
		s.Close()
		t.Fatal("the connection succeeded")
	}
	if errors.Is(err, ErrAbsent) || !strings.Contains(err.Error(), name) {
		t.Errorf("error %v; it should name %s and not be an Absent error", err, name)
	}
	if everything := fmt.Sprintf("%v %+v %#v", err, err, err); strings.Contains(everything, "hunter2") {
		t.Errorf("the error shows the password: %s", everything)
	}
	if took := time.Since(start); took > 8*time.Second {
		t.Errorf("the failure took %v", took)
	}
	t.Log(err)
}

func TestUnreachableServerFailsFast(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	siexisting, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections but never answers
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { siexisting.Close() })
	port, err := server.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	for _, addr := range []string{fmt.Sprintf("127.0.0.1:%d", port), siexisting.Addr().String()} {
		t.Run("postgres", func(t *testing.T) {
			t.Parallel()
			expectFastFailure(t, EnvPostgresDSN, Postgres, Options{PostgresDSN: "postgres://u:hunter2@" + addr + "/d"})
		})
		t.Run("redis", func(t *testing.T) {
			t.Parallel()
			expectFastFailure(t, EnvRedisURL, Redis, Options{RedisURL: "redis://:hunter2@" + addr})
		})
		t.Run("mariadb", func(t *testing.T) {
			t.Parallel()
			expectFastFailure(t, EnvMariaDBDSN, MariaDB, Options{MariaDBDSN: "u:hunter2@tcp(" + addr + ")/d"})
		})
	}
}

func TestWrongRedisPasswordFailsWithoutLeakingIt(t *testing.T) {
	s, err := Redis(t.Context(), Options{Force: KindProcess})
	if errors.Is(err, ErrAbsent) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	opts, err := redis.ParseURL(s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(opts)
	defer client.Close()
	if err := client.ConfigSet(t.Context(), "requirepass", "the right one").Err(); err != nil {
		t.Fatal(err)
	}
	expectFastFailure(t, EnvRedisURL, Redis, Options{RedisURL: "redis://:hunter2@" + s.Addr})
	expectFastFailure(t, EnvRedisURL, Redis, Options{RedisURL: "redis://" + s.Addr})

	existing, err := Redis(t.Context(), Options{RedisURL: "redis://:the%20right%20one@" + s.Addr + "/3"})
	if err != nil {
		t.Fatal(err)
	}
	if existing.Kind != KindDSN || existing.Addr != s.Addr || existing.Kill != nil || strings.Contains(existing.Description, "right") {
		t.Errorf("got %v, kind %s", existing, existing.Kind)
	}
	if err := existing.Close(); err != nil {
		t.Error(err)
	}
	if err := client.Ping(t.Context()).Err(); err != nil {
		t.Errorf("Close of an existing server stopped or changed it: %v", err)
	}
}
