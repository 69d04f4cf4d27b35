package server

import (
	"context"
	"errors"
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
