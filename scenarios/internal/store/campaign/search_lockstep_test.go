package campaign_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// slots guards each access to its map, and each call as a whole except the one that is unguarded.
type slots struct {
	unguarded string
	yields    bool // between look and write, so that a random plan hits the gap
	call      sync.Mutex
	mu        sync.RWMutex
	byKey     map[model.Key]slot
}

type slot struct {
	done           bool
	until, changed time.Time
}

func (s *slots) guard(name string) (unlock func()) {
	if name == s.unguarded {
		return func() {}
	}
	s.call.Lock()
	return s.call.Unlock
}

func (s *slots) get(k model.Key) (slot, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	found, exists := s.byKey[k]
	return found, exists
}

func (s *slots) put(k model.Key, to slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byKey[k] = to
}

func (s *slots) Begin(_ context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	k, call := model.Key{Consumer: consumer, ID: id}, "first claim"
	if _, exists := s.get(k); exists {
		call = "takeover"
	}
	defer s.guard(call)()
	if found, exists := s.get(k); exists && (found.done || now.Before(found.until)) {
		return model.Record{}, false, nil
	}
	if s.yields {
		runtime.Gosched()
	}
	s.put(k, slot{until: now.Add(lease), changed: now})
	return model.Record{}, true, nil
}

func (s *slots) Complete(_ context.Context, consumer, id string, now time.Time) error {
	defer s.guard("Complete")()
	k := model.Key{Consumer: consumer, ID: id}
	if _, exists := s.get(k); !exists {
		return errors.New("not claimed")
	}
	s.put(k, slot{done: true, changed: now})
	return nil
}

func (s *slots) Prune(_ context.Context, before time.Time) (n int, _ error) {
	defer s.guard("Prune")()
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, found := range s.byKey {
		if found.done && found.changed.Before(before) {
			delete(s.byKey, k)
			n++
		}
	}
	return n, nil
}

// acceptsBareRefusal answers the question about a Begin that only returns false.
var acceptsBareRefusal = scenarios.Accept(scenarios.CrashBlocksMessage, "a refusal has no reason")

func slotsHarness(unguarded string) scenarios.Harness {
	return scenarios.Harness{
		Name: "slots", Contract: model.Contract{NoRecord: true, CompletesByKey: "a write ends long before its lease"},
		Open: scenarios.Shared(func() model.Store {
			return &slots{unguarded: unguarded, byKey: map[model.Key]slot{}}
		}),
	}
}

func needTwoCores(t *testing.T) {
	if min(runtime.GOMAXPROCS(0), runtime.NumCPU()) < 2 {
		t.Skip("no two calls can overlap on one core")
	}
}

func TestRaceInMemoryIsFoundInLockstep(t *testing.T) {
	testlevel.Alone(t, "its races need two idle cores")
	needTwoCores(t)
	for _, unguarded := range []string{"first claim", "takeover"} {
		h := slotsHarness(unguarded)
		// With a Duration the lockstep comes first, so no random plan can hit the race by luck.
		r := testharness.Explore(t, h, scenarios.Only(scenarios.Concurrent), scenarios.Duration(time.Minute), scenarios.Complete())
		if r.Verdict != checker.Violated || !strings.Contains(r.Plan, "pace=lockstep") || len(r.Plan) > 1000 {
			t.Errorf("%s: %s", unguarded, r.Explain())
		}
	}
}

func TestRaceOfRandomPlanIsShownInLockstep(t *testing.T) {
	testlevel.Alone(t, "its races need two idle cores")
	needTwoCores(t)
	h := slotsHarness("")
	h.Open = scenarios.Shared(func() model.Store {
		return &slots{unguarded: "first claim", yields: true, byKey: map[model.Key]slot{}}
	})
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Concurrent), scenarios.Plans(2000), scenarios.Budget(time.Minute))
	if r.Verdict != checker.Violated || r.Lockstep != nil || !strings.Contains(r.Plan, "pace=lockstep") {
		t.Errorf("want a violation before the pairs have raced, with a plan in lockstep; pairs: %v\n%s", r.Lockstep, r.Explain())
	}
}

func TestPlanInLockstepReplays(t *testing.T) {
	testlevel.Alone(t, "its races need two idle cores")
	needTwoCores(t)
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier concurrent; worker w1 zone=0; worker w2 zone=0; key k1 "orders" "m1"; `+
		`w1 begin k1 lease=30s pace=lockstep; w2 begin k1 lease=30s pace=lockstep; end 2`)
	if r := testharness.Explore(t, slotsHarness("first claim"), scenarios.Budget(time.Minute)); r.Verdict != checker.Violated || r.Reasons[0].Invariant != model.ExclusiveClaim {
		t.Error(r.Explain())
	}
	if r := testharness.Explore(t, slotsHarness(""), acceptsBareRefusal, scenarios.Plans(3), scenarios.Complete()); r.Verdict != checker.Pass || r.Completeness != checker.Partial {
		t.Errorf("the replay of a correct store is %s: %s", r.Completeness, r.Explain())
	}
}

func TestOneCoreMakesPassPartial(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r := testharness.Explore(t, slotsHarness(""), acceptsBareRefusal, scenarios.Complete(), scenarios.Plans(100))
	if r.Verdict != checker.Inconclusive || len(r.Shortfalls) != 1 || !strings.Contains(r.Limit, "needs two cores") {
		t.Errorf("%+v: %s", r.Shortfalls, r.Explain())
	}
}
