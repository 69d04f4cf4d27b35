package selfcheck

import (
	"context"
	"sync"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// writesLater acknowledges a completion before the store has it. The worker's next call writes it. Until then other
// workers do not see it, and a crash loses it.
func writesLater(target.Profile) spoiled {
	var mu sync.Mutex
	last := map[context.Context]*target.Call{} // by worker: the claim that it just got, or a completion to write
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		mu.Lock()
		before := last[h.alive]
		delete(last, h.alive)
		mu.Unlock()
		note := func() {
			call := *c
			mu.Lock()
			defer mu.Unlock()
			last[h.alive] = &call
		}
		if before != nil && before.Kind.Claims() && completes(c, before) && ctx.Err() == nil {
			note()
			return nil
		}
		if before != nil && !before.Kind.Claims() {
			_ = h.do(context.WithoutCancel(ctx), before)
		}
		err := h.do(ctx, c)
		if err == nil && c.Kind.Claims() && c.Yes {
			note()
		}
		return err
	}}
}

// completes reports whether a call completes the message with the claim that was just granted, so that the store would
// accept it.
func completes(c, granted *target.Call) bool {
	if c.Key != granted.Key {
		return false
	}
	same := c.Claim.Token == granted.Record.Token && c.Claim.Attempts == granted.Record.Attempts
	return c.Kind == model.Complete || completesByClaim(c.Kind) && same
}
