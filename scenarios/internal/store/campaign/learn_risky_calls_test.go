package campaign_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// stallingTakeovers is a right store in real time. Its first takeovers return only after their lease, as on a busy machine.
func stallingTakeovers(stalls int) func() scenarios.Store {
	const lease = 250 * time.Millisecond
	var mu sync.Mutex
	return func() scenarios.Store {
		records := map[string]deadlineRecord{}
		claim := func(key string) (granted, stall bool) {
			mu.Lock()
			defer mu.Unlock()
			old, isKnown := records[key]
			if old.isDone || time.Now().Before(old.until) {
				return false, false
			}
			records[key] = deadlineRecord{until: time.Now().Add(lease)}
			if isKnown && stalls > 0 {
				stalls--
				return true, true
			}
			return true, false
		}
		return scenarios.ByKey{Lease: lease, Forever: true,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				granted, stall := claim(c.Key())
				if stall {
					time.Sleep(lease)
				}
				return granted, nil
			},
			Complete: func(_ context.Context, c scenarios.Call) error {
				mu.Lock()
				defer mu.Unlock()
				records[c.Key()] = deadlineRecord{isDone: true}
				return nil
			},
		}
	}
}

func TestSlowObservationOfRiskIsRepeatedOrDoubted(t *testing.T) {
	testlevel.Long(t, "it waits for leases in real time")
	testlevel.Alone(t, "its leases end in real time")
	for stalls, wantsDoubt := range map[int]bool{4: false, 40: true} {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			r := testharness.Explore(t, scenarios.InMemory(stallingTakeovers(stalls)), testharness.EveryRisk, scenarios.Only(scenarios.Handwritten))
			hasDoubt := strings.Contains(strings.Join(r.Doubts, "\n"), "may hide a race")
			if r.Verdict == checker.Violated || hasDoubt != wantsDoubt {
				t.Errorf("%d stalls: doubts %q\n%s", stalls, r.Doubts, r.Explain())
			}
		})
	}
}
