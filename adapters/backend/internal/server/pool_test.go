package server

import (
	"context"
	"testing"
)

// The time of a run can end while it creates a namespace. No Drop follows then.
func TestFailedNamespaceDoesNotHoldServer(t *testing.T) {
	taken := &Taken{Server: &Server{}, member: &member{namespaces: map[string]bool{}}}
	prepare := taken.Prepare(func(ctx context.Context, _ string) error { return ctx.Err() })
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if prepare(ended, "earlier_1") == nil || prepare(t.Context(), "later_1") != nil {
		t.Fatal("want an error for the first namespace alone")
	}
	kill := taken.wrapFault(func(context.Context) error { return nil }, func() {})
	if err := kill(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestRetiredServerEndsWithItsTest(t *testing.T) {
	pool := NewPool(func(context.Context, Options) (*Server, error) { return &Server{}, nil })
	var retired *Taken
	t.Run("changes the server", func(t *testing.T) {
		retired = pool.Take(t)
		t.Cleanup(func() {
			if retired.member.shared.closed {
				t.Error("the server was closed before the test's cleanup")
			}
		})
		retired.Retire()
		if pool.Take(t).Server != retired.Server {
			t.Error("the test lost its own server")
		}
		t.Run("begins later", func(t *testing.T) {
			if pool.Take(t).Server == retired.Server {
				t.Error("a later test got the retired server")
			}
		})
	})
	if !retired.member.shared.closed || len(pool.members) != 1 {
		t.Errorf("closed: %v, with %d servers left", retired.member.shared.closed, len(pool.members))
	}
}
