package redistest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// looksAndClaims sends both commands in one write.
func looksAndClaims(pipeline func(*redis.Client) redis.Pipeliner) func(*redis.Client) scenarios.Store {
	const lease, ttl = time.Minute, time.Hour
	return func(rdb *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: lease, TTL: ttl, Contract: scenarios.Contract{CompletesByKey: "a handler stops before its lease ends"},
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				p := pipeline(rdb)
				known := p.Exists(ctx, c.Key())
				p.SetNX(ctx, c.Key(), "running", lease)
				_, err := p.Exec(ctx)
				return err == nil && known.Val() == 0, err
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return rdb.Set(ctx, c.Key(), "done", ttl).Err() },
		}
	}
}

func TestSecondClaimInsidePipeline(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	t.Parallel()
	db, only := redistest.Database(t), scenarios.Only(scenarios.Handwritten)
	r := testharness.Explore(t, db.Store(looksAndClaims((*redis.Client).Pipeline)), only)
	if r.Verdict != checker.Violated || !strings.Contains(r.Plan, "step commands=1") {
		t.Errorf("want a violation in a split pipeline:\n%s\n%s", r.Explain(), r.Plan)
	}
	t.Log(r.Explain())
	testharness.WantNoViolation(t, db.Store(looksAndClaims((*redis.Client).TxPipeline)), only, testharness.BareRefusal)
}
