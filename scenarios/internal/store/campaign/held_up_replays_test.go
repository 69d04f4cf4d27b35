package campaign_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// forgetsWithLease is a store whose DONE ends with the lease. If isSlow says so, the grant that shows this in the plan askedTwice
// returns only after the dedup window, when it would be right.
func forgetsWithLease(isSlow func(refusals int) bool) scenarios.Harness {
	const lease, ttl = 500 * time.Millisecond, 2 * time.Second
	return scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		ends := map[string]time.Time{}
		refusals := map[string]int{}
		return scenarios.ByKey{Lease: lease, TTL: ttl,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				mu.Lock()
				defer mu.Unlock()
				key := c.Key()
				end, wasClaimed := ends[key]
				if time.Now().Before(end) {
					refusals[key]++
					return false, nil
				}
				if wasClaimed && strings.Contains(key, "asked-twice") && isSlow(refusals[key]) {
					time.Sleep(ttl)
				}
				ends[key] = time.Now().Add(lease)
				return true, nil
			},
			Complete: func(context.Context, scenarios.Call) error { return nil },
		}
	})
}

const askedTwice = `effectonce plan 1
worker w1 zone=0
worker w2 zone=0
key k1 "orders" "asked-twice"
w1 begin k1 lease=500ms
w1 complete k1
w2 begin k1 lease=500ms
clock by=600ms
w2 begin k1 lease=500ms
end 5
`

func TestSlowControlRunBlamesNoBystander(t *testing.T) {
	testlevel.Long(t, "it waits for slow calls")
	testlevel.Alone(t, "its leases end in real time")
	r := testharness.Replay(t, forgetsWithLease(func(refusals int) bool { return refusals == 0 }), askedTwice)
	if r.Verdict != checker.Violated || strings.Contains(testharness.Unwrapped(r.Explain()), "passes without") {
		t.Errorf("want a violation that spares the refused Begin, got %s", r.Explain())
	}
}

func TestSlowReplayRunsAgain(t *testing.T) {
	testlevel.Long(t, "it waits for slow calls")
	testlevel.Alone(t, "its leases end in real time")
	var runs atomic.Int64
	h := forgetsWithLease(func(int) bool { return runs.Add(1) == 1 })
	r := testharness.Replay(t, h, askedTwice, scenarios.Budget(time.Second), scenarios.Complete())
	if r.Verdict != checker.Violated {
		t.Errorf("want a violation, got %s", r.Explain())
	}
}

func TestReplayThatIsNeverInTimeConfirmsNoFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := testharness.Replay(t, forgetsWithLease(func(int) bool { return true }), askedTwice, idleMachine)
		if r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "cannot show a fix") {
			t.Errorf("want no verdict, got %s", r.Explain())
		}
	})
}

var askedAfterCrash = strings.Replace(askedTwice, "w1 complete k1", "w1 complete k1 fault=crash-after", 1)

// A right store may back off after a fault for longer than its lease, so such a replay stays green.
func TestLateReplayWithFaultConfirmsNoFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := testharness.Replay(t, forgetsWithLease(func(int) bool { return true }), askedAfterCrash, idleMachine)
		if r.Verdict != checker.Pass || r.Replay != "" {
			t.Errorf("want a pass that counts no runs, got %s and %q", r.Verdict, r.Replay)
		}
		if !strings.Contains(strings.Join(r.Gaps, "\n"), "only the whole test can show a fix") {
			t.Errorf("the pass does not say that the plan was not tried: %q", r.Gaps)
		}
	})
}

func TestLateReplayWithFaultRunsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int64
		h := forgetsWithLease(func(int) bool { return runs.Add(1) == 1 })
		r := testharness.Replay(t, h, askedAfterCrash, idleMachine, scenarios.Budget(time.Second))
		if r.Verdict != checker.Violated {
			t.Errorf("want a violation, got %s", r.Explain())
		}
	})
}
