package dedup

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
)

func TestOwnClock(t *testing.T) {
	scenarios.Test(t, scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
		s := NewMemory(24 * time.Hour)
		return scenarios.ByKey{Lease: 30 * time.Second, TTL: 24 * time.Hour, ErrBusy: ErrReserved,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				return s.Reserve(c.Key(), time.Now(), 30*time.Second)
			},
			Complete: func(_ context.Context, c scenarios.Call) error { return s.Confirm(c.Key(), time.Now()) },
		}
	}), scenarios.Accept(scenarios.LateWorker, "handlers time out after 10 s"))
}
