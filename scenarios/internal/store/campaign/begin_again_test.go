package campaign_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// lockWithIndex is a lock on Redis, with an index that nothing cleans.
func lockWithIndex(t *testing.T, lease, ttl time.Duration, releases bool) scenarios.Harness {
	const complete = `redis.call('SADD', KEYS[2], KEYS[1]); return redis.call('SET', KEYS[1], 'DONE', 'PX', ARGV[1])`
	return redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
		s := scenarios.ByKey{Lease: lease, TTL: ttl, Contract: scenarios.Contract{Precision: time.Second},
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				return r.SetNX(ctx, c.Key(), "PROCESSING", lease).Result()
			},
			Complete: func(ctx context.Context, c scenarios.Call) error {
				return r.Eval(ctx, complete, []string{c.Key(), "index"}, ttl.Milliseconds()).Err()
			},
		}
		if releases {
			s.Release = func(ctx context.Context, c scenarios.Call) error { return r.Del(ctx, c.Key()).Err() }
		}
		return s
	})
}

func TestGrowthIsKnownAfterFinding(t *testing.T) {
	testlevel.Long(t, "it tests a store on Redis three times")
	t.Parallel()
	r, err := testharness.Run(t, lockWithIndex(t, time.Minute, 24*time.Hour, true),
		scenarios.Only(scenarios.Handwritten), scenarios.Complete(), scenarios.Budget(time.Second))
	if err != nil || !strings.Contains(r.AfterFindings, "grows for ever") {
		t.Errorf("%v\n%s", err, r.Explain())
	}
}

func TestGrowthIsKnownWithoutAgeing(t *testing.T) {
	testlevel.Long(t, "it waits for leases in real time")
	testlevel.Alone(t, "its leases end in real time")
	h := lockWithIndex(t, 2*time.Second, 6*time.Second, false)
	h.Data = slices.Clone(h.Data)
	h.Data[0].Age = func(context.Context, string, time.Duration) error { return errors.New("a lock is held") }
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Stepped), scenarios.Plans(16), scenarios.Seed(1))
	if !r.Scope.RealTime || r.Scope.Grows == "" {
		t.Errorf("in real time: %t, growing: %q", r.Scope.RealTime, r.Scope.Grows)
	}
}

func TestLongRunKeepsDurationWithoutAgeing(t *testing.T) {
	testlevel.Long(t, "it waits for leases in real time")
	const duration = 40 * time.Second
	h := lockWithIndex(t, 2*time.Second, 6*time.Second, false)
	h.Data = slices.Clone(h.Data)
	h.Data[0].Age = func(context.Context, string, time.Duration) error { return errors.New("a lock is held") }
	started := time.Now()
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Stepped), scenarios.Plans(1), scenarios.Duration(duration))
	if !r.Scope.RealTime || time.Since(started) < duration {
		t.Errorf("in real time: %t, for %v", r.Scope.RealTime, time.Since(started))
	}
}
