package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWithoutDockerEveryWayOutIsNamed(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	missing := func(_ context.Context, o Options) (*Server, error) { return nil, Missing(o, NameRedis, "install it") }
	_, err := Opener{Name: NameRedis, Start: missing}.Open(t.Context(), Options{})
	if !errors.Is(err, ErrAbsent) || !strings.HasSuffix(err.Error(), "install it, or start Docker") {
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
	_, err := Opener{Name: NameRedis, Start: missing}.Open(t.Context(), Options{})
	if absent, is := errors.AsType[*Absent](err); !is || absent.Required || !strings.Contains(err.Error(), "no network") {
		t.Error(err)
	}
}
