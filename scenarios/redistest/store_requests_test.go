package redistest_test

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

const realLease, realTTL = 30 * time.Second, 24 * time.Hour

// takeover replaces the expired record that a claim has read.
type takeover func(ctx context.Context, rdb *redis.Client, key, expired string, deadline int64) (won bool, err error)

// deadlines keeps the end of the lease in the record. Its completion does nothing if the record is gone.
func deadlines(takeOver takeover) func(*redis.Client) scenarios.Store {
	return func(rdb *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: realLease, TTL: realTTL,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				deadline := time.Now().Add(realLease).UnixMilli()
				if isFirst, err := rdb.SetNX(ctx, c.Key(), deadline, realTTL).Result(); isFirst || err != nil {
					return isFirst, err
				}
				found, err := rdb.Get(ctx, c.Key()).Result()
				if errors.Is(err, redis.Nil) {
					return rdb.SetNX(ctx, c.Key(), deadline, realTTL).Result()
				}
				if until, notClaim := strconv.ParseInt(found, 10, 64); notClaim != nil || until > time.Now().UnixMilli() {
					return false, err
				}
				return takeOver(ctx, rdb, c.Key(), found, deadline)
			},
			Complete: func(ctx context.Context, c scenarios.Call) error {
				return rdb.SetXX(ctx, c.Key(), "done", realTTL).Err()
			},
		}
	}
}

// In both stores a late completion returns nil during a takeover, and the message is then not DONE. Only Redis's reply tells them apart.
func TestLateWorkerExcusesOnlyCompletionThatFoundNothing(t *testing.T) {
	testlevel.Long(t, "it runs whole tests on Redis")
	t.Parallel()
	deletesAndClaims := func(ctx context.Context, rdb *redis.Client, key, expired string, deadline int64) (bool, error) {
		if err := deleteUnless(ctx, rdb, key, "~= ARGV[1]", expired); err != nil {
			return false, err
		}
		return rdb.SetNX(ctx, key, deadline, realTTL).Result()
	}
	overwrites := func(ctx context.Context, rdb *redis.Client, key, _ string, deadline int64) (bool, error) {
		if won, err := rdb.SetNX(ctx, "takeover:"+key, 1, realLease).Result(); !won {
			return false, err
		}
		err := rdb.Set(ctx, key, deadline, realTTL).Err()
		return err == nil, err
	}
	db := redistest.Database(t)
	options := []scenarios.Option{testharness.EveryRisk, scenarios.Only(scenarios.Handwritten), scenarios.Budget(time.Minute)}
	testharness.WantNoViolation(t, db.Store(deadlines(deletesAndClaims)), options...)
	if r := testharness.Explore(t, db.Store(deadlines(overwrites)), options...); r.Verdict != checker.Violated {
		t.Error(r.Explain())
	}
}

func TestEachCommandOfPipelineFailsAlone(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	t.Parallel()
	pipelining := func(readsEachReply bool) scenarios.Harness {
		return redistest.Database(t).Store(func(rdb *redis.Client) scenarios.Store {
			s := scenarios.ByKey{Lease: realLease, TTL: realTTL}
			s.Begin = func(ctx context.Context, c scenarios.Call) (bool, error) {
				return rdb.SetNX(ctx, "state:"+c.Key(), "running", realLease).Result()
			}
			s.Complete = func(ctx context.Context, c scenarios.Call) error {
				pipeline := rdb.Pipeline()
				pipeline.Set(ctx, "state:"+c.Key(), "done", realTTL)
				last := pipeline.Del(ctx, "attempts:"+c.Key())
				if _, err := pipeline.Exec(ctx); readsEachReply {
					return err
				}
				return last.Err()
			}
			return s
		})
	}
	options := []scenarios.Option{testharness.EveryRisk, scenarios.Only(scenarios.Handwritten), scenarios.Plans(1)}
	testharness.WantNoViolation(t, pipelining(true), options...)
	if r := testharness.Explore(t, pipelining(false), options...); r.Verdict != checker.Violated {
		t.Error(r.Explain())
	}
}
