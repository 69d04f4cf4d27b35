// Package timeout bounds what the kit waits for: calls of a store, functions of a harness, servers that restart.
package timeout

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
)

const (
	// OfCall bounds one call of a store or of a harness. It is far above what a loaded machine needs, because the outcome
	// of a call that it ends is unknown.
	OfCall = 20 * time.Second
	// OfConnectionEnd bounds the wait until a server has closed a connection whose client is gone.
	OfConnectionEnd = 5 * time.Second
	// Grace is what a function may take to notice that its context has ended.
	Grace = time.Second
)

// Call runs do within OfCall.
func Call(ctx context.Context, do func(context.Context) error) error { return Run(ctx, OfCall, do) }

// Run runs do with a context that ends after limit. If do ignores its context, Run leaves it behind and returns an error.
func Run(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done := make(chan error, 1)
	go goexit.Run(ctx, func() error { return do(ctx) }, func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(Grace):
		return fmt.Errorf("did not return, although its context ended: %w", ctx.Err())
	}
}

// Pause waits between two tries. It returns early if the context ends.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
