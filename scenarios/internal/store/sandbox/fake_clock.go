package sandbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// fakeClock returns nil if the store has none, or no namespace is open.
func (b *Sandbox) fakeClock() adapters.FakeClock {
	if b.Target.FakeClock == nil || b.namespace.name == "" {
		return nil
	}
	return b.Target.FakeClock(b.namespace.name)
}

// Instants end in the year 2262. A fake clock that is at most farAhead in the future leaves each plan about as much room as the
// caller's clock does.
const farAhead = 5 * 365 * 24 * time.Hour

func (b *Sandbox) isFarAhead() bool {
	fake := b.fakeClock()
	return fake != nil && time.Until(fake.Now()) > farAhead
}

// Sleep moves the fake clock. The store's own timers fire meanwhile.
func (b *Sandbox) Sleep(ctx context.Context, d time.Duration) error {
	fake := b.fakeClock()
	err := timeout.Call(ctx, func(ctx context.Context) error {
		fake.Alone(ctx, func(context.Context) { time.Sleep(d) })
		return nil
	})
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	b.Abandon()
	return fmt.Errorf("scenarios: %s: the fake clock has not moved by %v within %v: a goroutine of the store ticks very often, "+
		"or it waits for a lock, for I/O, or for a context or channel that was made outside open", b.Target.Name, d, timeout.OfCall)
}

// checkFakeClock returns an error if a call may hang only because of the fake clock.
func (b *Sandbox) checkFakeClock() error {
	if fake := b.fakeClock(); fake == nil || !fake.IsStuck() {
		return nil
	}
	return errors.New("and the fake clock stands still, as it does while a goroutine waits for a lock. " +
		"Either the store has left it locked, or its holder sleeps, which only real time can end")
}
