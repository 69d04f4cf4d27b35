package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func withoutDocker(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("DOCKER_HOST", "unix://"+filepath.Join(t.TempDir(), "absent"))
}

func TestUnusedImageIsNamed(t *testing.T) {
	withoutDocker(t)
	installed := func(context.Context, Options) (*Server, error) {
		return &Server{Name: NameRedis, Version: "redis 7.0"}, nil
	}
	opener := Opener{Name: NameRedis, Start: installed, Connect: func(ctx context.Context, _ string) (*Server, error) { return installed(ctx, Options{}) }}
	for reason, o := range map[string]Options{
		"settings need a private process":         {Settings: []string{"appendonly=yes"}},
		EnvRedisURL + " names an existing server": {RedisURL: "redis://127.0.0.1:1"},
	} {
		o.RedisImage = "redis:9"
		s, err := opener.Open(t.Context(), o)
		if err != nil || s.Version != "redis 7.0 (not the image redis:9)" {
			t.Errorf("%s: got %+v, %v; want a version that names the image", reason, s, err)
		}
		if _, shown := shownWarnings.Load("the test runs on redis 7.0, not on the image redis:9: " + reason); !shown {
			t.Errorf("%s: no warning", reason)
		}
	}
	if s, err := opener.Open(t.Context(), Options{Force: KindProcess, RedisImage: "redis:9"}); err != nil || s.Version != "redis 7.0" {
		t.Errorf("got %+v, %v; want no note for a forced process", s, err)
	}
}

func TestNamedImageHasNoReplacement(t *testing.T) {
	withoutDocker(t)
	t.Setenv(EnvRequire, "")
	installed := func(context.Context, Options) (*Server, error) { return &Server{Name: NameRedis}, nil }
	_, err := Opener{Name: NameRedis, Start: installed}.Open(t.Context(), Options{RedisImage: "redis:9"})
	absent, isAbsent := errors.AsType[*Absent](err)
	if !isAbsent || !absent.Required {
		t.Fatalf("got %v, want a required server that is absent", err)
	}
	for _, want := range []string{"the image redis:9 needs Docker", "unset " + EnvRedisImage, EnvRequire + "=none"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}

func TestWithoutDockerEveryWayOutIsNamed(t *testing.T) {
	withoutDocker(t)
	missing := func(_ context.Context, o Options) (*Server, error) { return nil, Missing(o, NameRedis, "install it") }
	_, err := Opener{Name: NameRedis, Start: missing}.Open(t.Context(), Options{Require: []string{requireNone}})
	if !errors.Is(err, ErrAbsent) || !strings.Contains(err.Error(), "install it, or start Docker\nThen run go test with -count=1") {
		t.Error(err)
	}
}

// A test that skips without Docker must also skip if Docker answers and then fails.
func TestDockerWithoutServerKeepsTheSkip(t *testing.T) {
	programs := t.TempDir()
	t.Setenv("PATH", programs)
	for name, script := range map[string]string{"docker": "exit 0", "go": "echo no network >&2; exit 1"} {
		if err := os.WriteFile(filepath.Join(programs, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	missing := func(_ context.Context, o Options) (*Server, error) { return nil, Missing(o, NameRedis, "install it") }
	_, err := Opener{Name: NameRedis, Start: missing}.Open(t.Context(), Options{Require: []string{requireNone}})
	if absent, is := errors.AsType[*Absent](err); !is || absent.Required || !strings.Contains(err.Error(), "no network") {
		t.Error(err)
	}
}
