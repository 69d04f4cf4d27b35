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
