package campaign_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

const completesAfterPause = `effectonce plan 1
worker w1 zone=0
key k1 "orders" "paused"
w1 begin k1 lease=1m0s
clock by=20s
w1 complete k1
w1 begin k1 lease=1m0s
end 4
`

// forgetfulStore asks forgets whether the Complete of the plan above drops its record. The argument is how far the kit has
// moved the record's time.
func forgetfulStore(t *testing.T, forgets func(aged time.Duration) bool) scenarios.Harness {
	return redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
		var claimedAt atomic.Int64
		return scenarios.ByKey{Lease: time.Minute, TTL: time.Hour,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				claimedAt.Store(time.Now().Unix())
				return r.SetNX(ctx, c.Key(), claimedAt.Load(), time.Minute).Result()
			},
			Complete: func(ctx context.Context, c scenarios.Call) error {
				stored, _ := r.Get(ctx, c.Key()).Int64() // 0 if the claim is over
				aged := time.Duration(claimedAt.Load()-stored) * time.Second
				if strings.Contains(c.Key(), "paused") && forgets(aged) {
					return r.Del(ctx, c.Key()).Err()
				}
				return r.Set(ctx, c.Key(), "DONE", time.Hour).Err()
			},
		}
	})
}

func TestLuckyControlRunBlamesNoAgeing(t *testing.T) {
	testlevel.Long(t, "its control runs wait in real time")
	var barelyAgedRuns atomic.Int64
	h := forgetfulStore(t, func(aged time.Duration) bool {
		if aged == time.Second {
			return barelyAgedRuns.Add(1) == 1 // stands for a rare race
		}
		return aged > 10*time.Second // stands for a lease that is too short
	})
	r := testharness.Replay(t, h, completesAfterPause)
	if r.Verdict != checker.Violated {
		t.Errorf("want a violation, got %s", r.Explain())
	}
}

func TestAgeingThatOftenHarmsAccusesNobody(t *testing.T) {
	testlevel.Long(t, "its control runs wait in real time")
	var barelyAgedRuns atomic.Int64
	h := forgetfulStore(t, func(aged time.Duration) bool {
		if aged == time.Second {
			return barelyAgedRuns.Add(1) != 2
		}
		return aged > 0
	})
	r := testharness.Replay(t, h, completesAfterPause)
	if r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "a second of ageing") {
		t.Errorf("want no verdict because of the ageing, got %s", r.Explain())
	}
}
