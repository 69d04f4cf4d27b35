package sandbox_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// A Kill that does nothing would prove that the store survives crashes.
func TestServerThatIsNotBrokenIsNoticed(t *testing.T) {
	running := true
	control := func(context.Context, string) error {
		if !running {
			return errors.New("connection refused")
		}
		return nil
	}
	b := &sandbox.Sandbox{Server: &sandbox.Server{}, Target: target.Target{Harness: &adapters.Harness{Control: control}}}
	err := b.Break(t.Context(), "Kill", time.Minute, func(context.Context) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "Server.Kill returned, but the server still answers") {
		t.Errorf("a Kill that does nothing: %v", err)
	}
	if err := b.Break(t.Context(), "Kill", time.Minute, func(context.Context) error { running = false; return nil }); err != nil {
		t.Errorf("a Kill that works: %v", err)
	}
}
