package chaostier_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
)

// The slow call leaves the plan's time far behind the store's clock, so the next rounds take no real time.
func TestSlowCallEndsNoClaimEarly(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	h := scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		var slow sync.Once
		ends, done := map[string]time.Time{}, map[string]bool{}
		return scenarios.ByKey{
			Forever: true, Contract: scenarios.Contract{CompletesByKey: "no worker stalls"},
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				if strings.HasSuffix(c.Key(), "slow") {
					slow.Do(func() { time.Sleep(3 * time.Second) })
				}
				mu.Lock()
				defer mu.Unlock()
				isFree := !done[c.Key()] && !time.Now().Before(ends[c.Key()])
				if isFree {
					ends[c.Key()] = time.Now().Add(c.Lease())
				}
				return isFree, nil
			},
			Complete: func(_ context.Context, c scenarios.Call) error {
				mu.Lock()
				defer mu.Unlock()
				done[c.Key()] = true
				return nil
			},
		}
	})
	runPlan(t, h, `effectonce plan 1; tier chaos; worker w1 zone=0; key k1 "orders" "slow"; key k2 "orders" "m2"; `+
		`chaos class=worker-crash lease=100ms ack-timeout=200ms tick=30ms rounds=2 dead-after=0 partitions=0; `+
		`effect k1 unique-key; effect k2 unique-key; delivery-fault k2 delivery=1 fault=crash point=after-begin; end 1`).want(t, checker.Pass, 0, 1)
}
