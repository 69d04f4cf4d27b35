package redistest_test

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// marks is the commonest store: SET NX, and then SET. Its claims last for so many leases.
func marks(leases time.Duration) func(*redis.Client) scenarios.Store {
	return func(rdb *redis.Client) scenarios.Store {
		return scenarios.ByKey{TTL: time.Second, Contract: scenarios.Contract{CompletesByKey: "a handler stops before its lease ends"},
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				return rdb.SetNX(ctx, c.Key(), "running", leases*c.Lease()).Result()
			},
			Complete: func(ctx context.Context, c scenarios.Call) error {
				return rdb.Set(ctx, c.Key(), "done", time.Second).Err()
			},
		}
	}
}

func TestStoreOnRedis(t *testing.T) {
	testlevel.Long(t, "it runs whole tests on Redis")
	t.Parallel()
	db := redistest.Database(t)
	r := testharness.WantNoViolation(t, db.Store(marks(1)), scenarios.Only(scenarios.Stepped), scenarios.Plans(32), testharness.BareRefusal)
	if !slices.ContainsFunc(r.Gaps, func(gap string) bool { return strings.Contains(gap, "those of go-redis were off") }) {
		t.Errorf("no gap says that retries were off: %q", r.Gaps)
	}
	testharness.WantViolation(t, db.Store(marks(10)), model.TakeoverAfterExpiry)
}

func TestRetriedClaimRefusesItsOwner(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	testharness.WantViolation(t, redistest.Database(t).Retries(3).Store(marks(1)), model.TypedAnswers)
}

// The server has fewer databases than the run has namespaces.
func TestStoreOnExistingRedis(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	if lend(t, "databases=4") {
		testharness.WantNoViolation(t, redistest.Database(t).Store(marks(1)), scenarios.Only(scenarios.Stepped), scenarios.Plans(32), testharness.BareRefusal)
	}
}

// unlocking is a lock with a token beside a mark. unlock ends the lock.
func unlocking(unlock func(ctx context.Context, rdb *redis.Client, key, token string) error) func(*redis.Client) scenarios.Store {
	const lease, ttl = 500 * time.Millisecond, 2 * time.Second
	return func(rdb *redis.Client) scenarios.Store {
		return scenarios.ByClaim[string]{Lease: lease, TTL: ttl,
			Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
				token := rand.Text()
				granted, err := rdb.SetNX(ctx, c.Key(), token, lease).Result()
				return token, granted, err
			},
			CompleteByKey: func(ctx context.Context, c scenarios.Call) error { return rdb.Set(ctx, c.Key(), "done", ttl).Err() },
			Release: func(ctx context.Context, c scenarios.Call, token string) error {
				return unlock(ctx, rdb, c.Key(), token)
			},
		}
	}
}

// The wrong Release spares a DONE record, so only a lease that ends between its two requests shows the bug.
func TestLeaseEndsInsideRelease(t *testing.T) {
	testlevel.Long(t, "it runs whole tests on Redis")
	t.Parallel()
	db := redistest.Database(t)
	options := []scenarios.Option{scenarios.Only(scenarios.Handwritten), scenarios.Budget(time.Minute)}
	looks := unlocking(func(ctx context.Context, rdb *redis.Client, key, token string) error {
		if owner, err := rdb.Get(ctx, key).Result(); owner != token {
			return ignoringNil(err)
		}
		return deleteUnless(ctx, rdb, key, `== "done"`, "")
	})
	if r := testharness.Explore(t, db.Store(looks), options...); r.Verdict != checker.Violated || !strings.Contains(r.Plan, "clock by=") {
		t.Errorf("want a violation after the end of a lease:\n%s\n%s", r.Explain(), r.Plan)
	}
	testharness.WantNoViolation(t, db.Store(unlocking(func(ctx context.Context, rdb *redis.Client, key, token string) error {
		return deleteUnless(ctx, rdb, key, "~= ARGV[1]", token)
	})), options[0], testharness.BareRefusal, scenarios.Accept(scenarios.LateWorker, "Complete names no claim"))
}

func deleteUnless(ctx context.Context, rdb *redis.Client, key, condition, argument string) error {
	return rdb.Eval(ctx, `if redis.call("GET", KEYS[1]) `+condition+` then return 0 end return redis.call("DEL", KEYS[1])`, []string{key}, argument).Err()
}

func ignoringNil(err error) error {
	if errors.Is(err, redis.Nil) {
		return nil
	}
	return err
}

func TestIndexThatIsNeverCleanedMakesPassPartial(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	db := redistest.Database(t)
	for cleans, want := range map[bool]string{false: `["done"]`, true: ""} {
		r := testharness.WantNoViolation(t, db.Store(func(rdb *redis.Client) scenarios.Store {
			s := marks(1)(rdb).(scenarios.ByKey)
			mark := s.Complete
			s.Complete = func(ctx context.Context, c scenarios.Call) error {
				now := time.Now()
				if cleans {
					rdb.ZRemRangeByScore(ctx, "done", "0", strconv.FormatInt(now.Add(-s.TTL).UnixMilli(), 10))
				}
				return errors.Join(rdb.ZAdd(ctx, "done", redis.Z{Score: float64(now.UnixMilli()), Member: c.Key()}).Err(), mark(ctx, c))
			}
			return s
		}), scenarios.Only(scenarios.Concurrent), scenarios.Plans(1), scenarios.AllowPartial())
		if r.Scope.Grows != want {
			t.Errorf("cleans: %v; grows: %q, want %q", cleans, r.Scope.Grows, want)
		}
	}
}
