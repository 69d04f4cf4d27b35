package adapters

import (
	"context"
	"time"
)

// FakeClock is the time of one store in the test's process. scenarios.InMemoryWithFakeClock provides it.
type FakeClock interface {
	// Now is the time of the latest call or sleep.
	Now() time.Time
	// Do runs f so that time.Now reads this clock. Other calls may run at the same time. A nested Do with the context that f
	// gets runs at once.
	Do(ctx context.Context, f func(context.Context))
	// Alone is Do without other calls at the same time. A sleep of f takes no real time.
	Alone(ctx context.Context, f func(context.Context))
	// IsStuck reports whether the clock cannot move.
	IsStuck() bool
	// Stop ends the clock. It keeps the store reachable if goroutines of it are left.
	Stop(store any)
}
