package redistest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// setThenGet reads the record that its SET NX has lost against. Its TTL is a day.
type setThenGet struct {
	lease        time.Duration
	grantsIfGone bool // without a record of the claim
	cachesDone   bool
}

func (s setThenGet) harness(t *testing.T) scenarios.Harness {
	const ttl = 24 * time.Hour
	errDone := errors.New("done")
	return redistest.Database(t).Store(func(client *redis.Client) scenarios.Store {
		var cache sync.Map
		return scenarios.ByKey{Lease: s.lease, TTL: ttl, ErrDone: errDone,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				if _, cached := cache.Load(c.Key()); cached && s.cachesDone {
					return false, errDone
				}
				if won, err := client.SetNX(ctx, c.Key(), "working", s.lease).Result(); won || err != nil {
					return won, err
				}
				switch value, err := client.Get(ctx, c.Key()).Result(); {
				case errors.Is(err, redis.Nil):
					return s.grantsIfGone, nil
				case value != "done":
					return false, err
				}
				cache.Store(c.Key(), true)
				return false, errDone
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return client.Set(ctx, c.Key(), "done", ttl).Err() },
		}
	})
}

func TestRecordExpiresInsideBegin(t *testing.T) {
	testlevel.Long(t, "it runs whole tests on Redis")
	for grants, want := range map[bool]checker.Verdict{false: checker.Pass, true: checker.Violated} {
		h := setThenGet{lease: 30 * time.Second, grantsIfGone: grants}.harness(t)
		if r := testharness.Explore(t, h, testharness.EveryRisk, scenarios.Only(scenarios.Handwritten)); r.Verdict != want {
			t.Errorf("want %s, got %s", want, r.Explain())
		}
	}
}

func TestShortLeaseIsAwaitedAndLongTTLAged(t *testing.T) {
	testlevel.Long(t, "it runs whole tests on Redis")
	testlevel.Alone(t, "its leases end in real time")
	r := testharness.WantNoViolation(t, setThenGet{lease: 250 * time.Millisecond}.harness(t), scenarios.Only(scenarios.Handwritten), scenarios.Accept(scenarios.LateWorker, "Complete names no claim"))
	if !r.Scope.RealTime || !slices.Contains(r.HandWritten, "the TTL defines the window") {
		t.Errorf("scope %+v, plans %q", r.Scope, r.HandWritten)
	}
}

func TestCacheKeepsStoreInRealTime(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	testharness.WantRefused(t, setThenGet{lease: 30 * time.Second, cachesDone: true}.harness(t), "cannot age its data: a DONE record did not end")
	r := testharness.WantNoViolation(t, setThenGet{lease: 250 * time.Millisecond, cachesDone: true}.harness(t), scenarios.Only(scenarios.Stepped), scenarios.Plans(10), scenarios.AllowPartial())
	if r.Scope.TTLAbove == "" {
		t.Error("the report says that the TTL was checked")
	}
}

func TestFailedAgeingFallsBackToRealTime(t *testing.T) {
	testlevel.Long(t, "it runs whole tests on Redis")
	testlevel.Alone(t, "its leases end in real time")
	h := setThenGet{lease: 250 * time.Millisecond}.harness(t)
	h.Data = slices.Clone(h.Data)
	h.Data[0].Age = func(context.Context, string, time.Duration) error { return errors.New("a lock is held") }
	r := testharness.WantNoViolation(t, h, scenarios.Only(scenarios.Handwritten), scenarios.AllowPartial())
	gaps := strings.Join(r.Gaps, "\n")
	if r.Scope.TTLAbove == "" || !strings.Contains(gaps, "a lock is held") || strings.Contains(gaps, "data older instead of waiting") {
		t.Errorf("scope %+v, gaps:\n%s", r.Scope, gaps)
	}
}
