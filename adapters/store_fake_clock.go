package adapters

import (
	"context"
	"errors"
	"time"
)

// FakeClock is the time of one store in the test's process. scenarios.InMemoryWithFakeClock provides it, so a test need not.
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

// InMemoryOn is [InMemory] for a store that reads time.Now. start returns the clock for one store. Tests call
// scenarios.InMemoryWithFakeClock instead.
func InMemoryOn(start func() FakeClock, open func() Store) Harness {
	if open == nil || start == nil {
		return unusable(errors.New("InMemoryWithFakeClock needs a function that makes the store"))
	}
	// A package may start one clock goroutine for all of its stores. Started on one store's fake clock, that goroutine would
	// work for that store alone. So the first store is opened in real time, and the first calls notice a clock that stands still.
	first, err := functionsOf(open)
	if err != nil {
		return unusable(err)
	}
	defer first.CloseStore()
	return inMemory(open, PerNamespace(start))
}

// onClock runs f on the fake clock, if there is one.
func onClock(ctx context.Context, clock FakeClock, f func(context.Context)) {
	if clock == nil {
		f(ctx)
		return
	}
	clock.Do(ctx, f)
}
