package fakeclock_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/store/fakeclock"
)

const lease, ttl = 30 * time.Second, time.Hour

var errBusy = errors.New("busy")

// cache takes its tokens from the time, as many do.
type cache struct {
	now     func() time.Time
	keyOf   func(string) string
	prolong bool // each duplicate prolongs a claim

	mu      sync.Mutex
	entries map[string]entry
}

type entry struct {
	token int64
	done  bool
	end   time.Time
}

func newCache() *cache {
	return &cache{now: time.Now, keyOf: func(key string) string { return key }, entries: map[string]entry{}}
}

func (s *cache) begin(_ context.Context, c scenarios.Call) (int64, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, now := s.keyOf(c.Key()), s.now()
	switch e := s.entries[key]; {
	case !now.Before(e.end):
		s.entries[key] = entry{token: now.UnixNano(), end: now.Add(lease)}
		return now.UnixNano(), true, nil
	case e.done:
		return 0, false, nil
	case s.prolong:
		s.entries[key] = entry{token: e.token, end: now.Add(lease)}
	}
	return 0, false, errBusy
}

// change replaces the entry of a claim.
func (s *cache) change(c scenarios.Call, token int64, to entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := s.keyOf(c.Key())
	if e := s.entries[key]; e.token != token || e.done {
		return errors.New("stale")
	}
	s.entries[key] = to
	return nil
}

func (s *cache) functions() scenarios.ByClaim[int64] {
	return scenarios.ByClaim[int64]{Lease: lease, TTL: ttl, ErrBusy: errBusy, Begin: s.begin,
		Complete: func(_ context.Context, c scenarios.Call, token int64) error {
			return s.change(c, token, entry{token, true, s.now().Add(ttl)})
		},
		Release: func(_ context.Context, c scenarios.Call, token int64) error { return s.change(c, token, entry{}) },
	}
}

// withJanitor stops its janitor only in a finalizer, as go-cache does.
func withJanitor() scenarios.Store {
	s, stop := newCache(), make(chan bool)
	go func() {
		for ticker := time.NewTicker(time.Minute); ; {
			select {
			case <-ticker.C:
			case <-stop:
				return
			}
		}
	}()
	runtime.SetFinalizer(s, func(*cache) { stop <- true })
	return s.functions()
}

func TestStoreWithProductionTimesIsComplete(t *testing.T) {
	testlevel.Long(t, "a complete pass")
	r := testharness.Explore(t, scenarios.InMemoryWithFakeClock(t, withJanitor), scenarios.Complete(), scenarios.Budget(time.Second))
	if r.Verdict != checker.Pass || r.Completeness != checker.Complete {
		t.Errorf("%s%v", r.Explain(), r.Shortfalls)
	}
}

func TestJanitorAndFinalizerAreNoFailure(t *testing.T) {
	testharness.WantNoViolation(t, scenarios.InMemoryWithFakeClock(t, withJanitor), scenarios.Only(scenarios.Stepped), scenarios.Plans(300))
	runtime.GC() // a finalizer that used a channel of a bubble would end the process
	runtime.GC()
}

func TestWrongTimesAreFound(t *testing.T) {
	for want, spoil := range map[model.InvariantID]func(*cache){
		model.TakeoverAfterExpiry: func(s *cache) { s.prolong = true },
		model.NoEarlySteal: func(s *cache) {
			s.keyOf = func(key string) string { return time.Now().UTC().Format(time.DateOnly) + key }
		},
	} {
		h := scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
			s := newCache()
			spoil(s)
			return s.functions()
		})
		r := testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten), scenarios.Plans(1), scenarios.Budget(time.Second))
		if r.Verdict != checker.Violated || !strings.Contains(testharness.Unwrapped(r.Explain()), string(want)) {
			t.Errorf("want %s, got %s", want, r.Explain())
		}
	}
}

func TestCallMayWait(t *testing.T) {
	h := scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
		s := newCache()
		functions := s.functions()
		functions.Begin = func(ctx context.Context, c scenarios.Call) (int64, bool, error) {
			if token, granted, err := s.begin(ctx, c); err == nil {
				return token, granted, nil
			}
			select {
			case <-ctx.Done():
				return 0, false, ctx.Err()
			case <-time.After(time.Millisecond):
				return s.begin(ctx, c)
			}
		}
		return functions
	})
	testharness.WantNoViolation(t, h, scenarios.Only(scenarios.Stepped), scenarios.Plans(100))
}

func TestErrorsPrintTheChange(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	const change = "replace scenarios.InMemory( with scenarios.InMemoryWithFakeClock(t,"
	testharness.WantRefused(t, scenarios.InMemory(withJanitor), change)
	marker := scenarios.InMemory(func() scenarios.Store {
		var seen sync.Map
		return scenarios.Marker{TTL: ttl, Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
			_, isKnown := seen.LoadOrStore(c.Key(), true)
			return !isKnown, nil
		}}
	})
	r := testharness.Explore(t, marker, scenarios.Only(scenarios.Concurrent), scenarios.Plans(1), scenarios.Complete())
	if !strings.Contains(r.Limit, change) {
		t.Error(r.Explain())
	}
}

// The first store starts the clock goroutine of its package.
func TestClockOfPackageIsNoViolation(t *testing.T) {
	var coarse atomic.Int64
	start := sync.OnceFunc(func() {
		coarse.Store(time.Now().UnixNano())
		go func() {
			for t.Context().Err() == nil {
				time.Sleep(time.Second)
				coarse.Store(time.Now().UnixNano())
			}
		}()
	})
	testharness.WantRefused(t, scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
		start()
		s := newCache()
		s.now = func() time.Time { return time.Unix(0, coarse.Load()) }
		return s.functions()
	}), "a claim did not end on the fake clock")
}

func TestWaitForOutsideIsExplained(t *testing.T) {
	testlevel.Long(t, "it waits for a timeout")
	testharness.WantRefused(t, scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
		go func() { <-t.Context().Done() }()
		return newCache().functions()
	}), "a context or channel that was made outside open")
}

func TestPanicReachesCaller(t *testing.T) {
	clock := fakeclock.Start(t)
	defer clock.Stop(nil)
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "broken") || clock.IsStuck() {
			t.Errorf("recovered %q", text)
		}
	}()
	clock.Do(t.Context(), func(context.Context) { panic("broken") })
}
