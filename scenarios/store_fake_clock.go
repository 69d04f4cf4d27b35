package scenarios

import (
	"context"
	"errors"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/store/fakeclock"
)

// InMemoryWithFakeClock is [InMemory] for a store that reads time.Now. Each store lives in a testing/synctest bubble, where hours
// pass at once. So it keeps the lease and the TTL of production.
//
// open has to make every channel, context and goroutine of the store. The use of a bubble's channel from outside is a fatal error,
// and a clock goroutine of a whole package does not follow the fake clock. So end the store in its field Close, and never use
// t.Cleanup or t.Context() in open.
//
// A janitor goroutine need not stop. Give it an interval of a minute, because one that ticks each second makes the test slow.
// The clock cannot move while the store waits for I/O or sleeps under a lock, and the test then ends with an error. If the
// lease is above 5 s and the TTL above 10 s, they may be wrong by a second; set Contract.Precision for a stricter check.
func InMemoryWithFakeClock(t *testing.T, open func() Store) Harness {
	if open == nil {
		return unusable(errors.New("InMemoryWithFakeClock needs a function that makes the store"))
	}
	t.Context().Done() // a context makes its channel at the first use, which must not be in a bubble

	// A package may start one clock goroutine for all of its stores. Started on one store's fake clock, that goroutine would
	// work for that store alone. So the first store is opened in real time, and the first calls notice a clock that stands still.
	first, err := functionsOf(open)
	if err != nil {
		return unusable(err)
	}
	defer first.CloseStore()
	return inMemory(open, PerNamespace(func() adapters.FakeClock { return fakeclock.Start(t) }))
}

func onClock(ctx context.Context, clock adapters.FakeClock, f func(context.Context)) {
	if clock == nil {
		f(ctx)
		return
	}
	clock.Do(ctx, f)
}
