package backend

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func TestMiniredisNeedsPermission(t *testing.T) {
	t.Setenv(EnvRequire, "")
	for name, o := range map[string]Options{"default": {}, "named image": {Require: []string{"none"}, RedisImage: "redis:9"}} {
		if _, err := Redis(t.Context(), server.SearchOnly(o, t.TempDir())); !errors.Is(err, ErrAbsent) {
			t.Errorf("%s: got %v, want an Absent", name, err)
		}
	}
}

func TestMiniredisReplacesMissingRedis(t *testing.T) {
	s, err := Redis(t.Context(), server.SearchOnly(Options{Require: []string{NamePostgres}}, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if s.Kind != KindMiniredis || !strings.Contains(s.Description, "miniredis") || s.Kill != nil {
		t.Errorf("kind %s, %s", s.Kind, s.Description)
	}
	opts, err := redis.ParseURL(s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(opts)
	defer client.Close()
	ctx := t.Context()
	if err := client.Set(ctx, "k", "v", time.Minute).Err(); err != nil {
		t.Fatal(err)
	}
	before, err := client.Time(ctx).Result()
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		by     time.Duration
		exists int64
	}{{59 * time.Second, 1}, {time.Second, 0}} {
		if err := s.Advance(ctx, step.by); err != nil {
			t.Fatal(err)
		}
		if n, err := client.Exists(ctx, "k").Result(); err != nil || n != step.exists {
			t.Errorf("after %v more: %d keys, %v; want %d", step.by, n, err, step.exists)
		}
	}
	after, err := client.Time(ctx).Result()
	if err != nil || after.Sub(before) != time.Minute {
		t.Errorf("TIME moved by %v, %v; want a minute", after.Sub(before), err)
	}
	if err := s.Advance(ctx, -time.Second); err == nil {
		t.Error("Advance moved the clock back")
	}
}
