package dedup

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
)

func TestMemory(t *testing.T) {
	scenarios.Test(t, scenarios.InMemory(func() scenarios.Store {
		s := NewMemory(time.Hour)
		return scenarios.ByKey{TTL: time.Hour, ErrBusy: ErrReserved,
			Contract: scenarios.Contract{CompletesByKey: "a handler stops long before its lease ends"},
			Begin:    func(_ context.Context, c scenarios.Call) (bool, error) { return s.Reserve(c.Key(), c.Now(), c.Lease()) },
			Complete: func(_ context.Context, c scenarios.Call) error { return s.Confirm(c.Key(), c.Now()) },
		}
	}))
}
