package campaign_test

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// deadlineRecord is a claim, or a mark if isDone is set.
type deadlineRecord struct {
	isDone bool
	until  time.Time
}

// blindTakeover never forgets, so only a release removes a record. Its takeover checks the deadline again, but not the state.
func blindTakeover() scenarios.Store {
	var mu sync.Mutex
	records := map[string]deadlineRecord{}
	isDone := func(key string) bool {
		mu.Lock()
		defer mu.Unlock()
		return records[key].isDone
	}
	return scenarios.ByKey{Lease: mapLease, Forever: true,
		Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
			if isDone(c.Key()) {
				return false, nil
			}
			runtime.Gosched()
			mu.Lock()
			defer mu.Unlock()
			if c.Now().Before(records[c.Key()].until) {
				return false, nil
			}
			records[c.Key()] = deadlineRecord{until: c.Now().Add(mapLease)}
			return true, nil
		},
		Complete: func(_ context.Context, c scenarios.Call) error {
			mu.Lock()
			defer mu.Unlock()
			records[c.Key()] = deadlineRecord{true, records[c.Key()].until}
			return nil
		},
		Release: func(_ context.Context, c scenarios.Call) error {
			mu.Lock()
			defer mu.Unlock()
			if !records[c.Key()].isDone {
				delete(records, c.Key())
			}
			return nil
		},
	}
}

// removingTakeover is right. A late completion between its two steps finds no record, and its store always drops such a completion.
func removingTakeover() scenarios.Store {
	var records sync.Map
	return scenarios.ByKey{Lease: mapLease, Forever: true,
		Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
			old, _ := records.Load(c.Key())
			if r, isKnown := old.(deadlineRecord); isKnown && !r.isDone && !c.Now().Before(r.until) {
				records.CompareAndDelete(c.Key(), old)
				runtime.Gosched()
			}
			_, isTaken := records.LoadOrStore(c.Key(), deadlineRecord{until: c.Now().Add(mapLease)})
			return !isTaken, nil
		},
		Complete: func(_ context.Context, c scenarios.Call) error {
			for {
				old, isKnown := records.Load(c.Key())
				if !isKnown || records.CompareAndSwap(c.Key(), old, deadlineRecord{isDone: true}) {
					return nil
				}
			}
		},
	}
}

func TestTakeoverThatRemovesClaimKeepsItsExcuse(t *testing.T) {
	testlevel.Long(t, "it does the least work of a store")
	testlevel.Alone(t, "its races need two idle cores")
	testharness.WantNoViolation(t, scenarios.InMemory(removingTakeover), testharness.EveryRisk, scenarios.Complete(), scenarios.Budget(time.Second))
}

// blindRenewal is atomic only for a new message.
func blindRenewal() scenarios.Store {
	var marks sync.Map
	return scenarios.Marker{TTL: mapTTL, Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
		until := c.Now().Add(mapTTL)
		old, isKnown := marks.LoadOrStore(c.Key(), until)
		if isKnown && c.Now().Before(old.(time.Time)) {
			return false, nil
		}
		runtime.Gosched()
		marks.Store(c.Key(), until)
		return true, nil
	}}
}

func TestRaceForOldRecordIsFound(t *testing.T) {
	testlevel.Long(t, "it does the least work of a store")
	testlevel.Alone(t, "its races need two idle cores")
	for name, open := range map[string]func() scenarios.Store{"a takeover": blindTakeover, "after the TTL": blindRenewal} {
		r := testharness.Explore(t, scenarios.InMemory(open), testharness.EveryRisk, scenarios.Complete(), scenarios.Budget(time.Second))
		if r.Verdict != checker.Violated {
			t.Errorf("%s: %s", name, r.Explain())
		}
	}
}
