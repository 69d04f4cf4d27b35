package campaign_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(testharness.Unwrapped(got), text) {
			t.Errorf("want %q in:\n%s", text, got)
		}
	}
}

// timedKeys remembers each key until its end.
type timedKeys struct {
	mu   sync.Mutex
	ends map[string]time.Time
}

func newTimedKeys() *timedKeys { return &timedKeys{ends: map[string]time.Time{}} }

func (s *timedKeys) has(c scenarios.Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return c.Now().Before(s.ends[c.Key()])
}

func (s *timedKeys) add(c scenarios.Call, lasts time.Duration, overwrites bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.Now().Before(s.ends[c.Key()]) && !overwrites {
		return false
	}
	s.ends[c.Key()] = c.Now().Add(lasts)
	return true
}

// locking keeps a claim for the lease, and DONE for so long.
func locking(lease, done time.Duration) scenarios.ByKey {
	s := newTimedKeys()
	return scenarios.ByKey{Lease: lease, TTL: mapTTL,
		Begin:    func(_ context.Context, c scenarios.Call) (bool, error) { return s.add(c, lease, false), nil },
		Complete: func(_ context.Context, c scenarios.Call) error { s.add(c, done, true); return nil },
	}
}

func TestRunSaysThatItHasStopped(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	r := handwrittenOnly(t, func() scenarios.Store { return locking(mapLease, time.Hour) }, goesOn)
	wantTexts(t, r.Explain(), "RememberedInWindow", "The run stopped")
}

// The first failure is off by less than a second, so the run assumes a store with whole seconds. It then fails in the same way.
func TestReportNamesEachAssumedLine(t *testing.T) {
	r := handwrittenOnly(t, func() scenarios.Store {
		s := newTimedKeys()
		store := locking(mapLease, mapTTL)
		store.Begin = func(_ context.Context, c scenarios.Call) (bool, error) { return s.add(c, mapLease/2, false), nil }
		store.Complete = func(_ context.Context, c scenarios.Call) error { s.add(c, mapTTL, true); return nil }
		return store
	}, goesOn)
	wantTexts(t, r.Explain(), "NoEarlySteal")
	wantTexts(t, strings.Join(r.Gaps, "\n"), "the run has assumed", "Precision: time.Second")
}

func TestEachRowIsAnnouncedOnce(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	var lines []string
	listens := func(c *config.Config) {
		c.Progress = func(line string) {
			if strings.Contains(line, "looking for further bugs") {
				lines = append(lines, line)
			}
		}
	}
	handwrittenOnly(t, func() scenarios.Store {
		s := newTimedKeys()
		return scenarios.ByClaim[string]{Lease: mapLease, TTL: mapTTL,
			Begin: func(_ context.Context, c scenarios.Call) (string, bool, error) {
				return c.Key(), s.add(c, mapLease, false), nil
			},
			Complete: func(_ context.Context, c scenarios.Call, _ string) error { s.add(c, mapTTL, true); return nil },
			Release:  func(_ context.Context, c scenarios.Call, _ string) error { s.add(c, 0, true); return nil },
		}
	}, goesOn, listens)
	distinct := slices.Compact(slices.Sorted(slices.Values(lines)))
	if len(lines) == 0 || len(distinct) != len(lines) {
		t.Errorf("want each line once: %q", lines)
	}
}

func TestStoreWithoutClaimIsToldSo(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	for lasts, findings := range map[time.Duration]int{mapTTL: 1, time.Hour: 2} {
		r := handwrittenOnly(t, func() scenarios.Store {
			s := newTimedKeys()
			return scenarios.ByKey{TTL: mapTTL,
				Begin:    func(_ context.Context, c scenarios.Call) (bool, error) { return !s.has(c), nil },
				Complete: func(_ context.Context, c scenarios.Call) error { s.add(c, lasts, true); return nil },
			}
		}, goesOn)
		wantTexts(t, r.Explain(), "The store has no claim", "Fix: Let Begin refuse a message that another worker has")
		if len(r.Findings) != findings || strings.Contains(testharness.Unwrapped(r.Explain()), "NoLease") {
			t.Errorf("a mark of %v: want %d findings, and no NoLease:\n%s", lasts, findings, r.Explain())
		}
	}
}

func TestLockOfWholeWindowHasStepsAndFix(t *testing.T) {
	h := scenarios.InMemory(func() scenarios.Store { return locking(mapTTL, mapTTL) })
	options := []scenarios.Option{goesOn, scenarios.Only(scenarios.Stepped), scenarios.Plans(400)}
	if r := testharness.Explore(t, h, options...); r.Verdict != checker.Inconclusive || !r.Scope.LeaseFillsWindow {
		t.Errorf("want a question: %s", r.Explain())
	}
	r := testharness.Explore(t, h, append(options, scenarios.Complete())...)
	text := testharness.Unwrapped(r.Explain())
	wantTexts(t, text, "STUCK: When a worker crashes", "After a crash, the message is blocked for 24h", "12h #2 Begin")
	if strings.Index(text, "Give a claim a shorter time") > strings.Index(text, "scenarios.CrashBlocksMessage") || len(r.Accepted) > 0 {
		t.Errorf("want the fix before the risk, and no accepted one:\n%s", text)
	}
}

func TestMarkerIsTestedOnlyOnce(t *testing.T) {
	marks := func(lasts time.Duration, options ...scenarios.Option) (checker.Report, int64) {
		var calls atomic.Int64
		h := scenarios.InMemory(func() scenarios.Store {
			s := newTimedKeys()
			return scenarios.Marker{TTL: mapTTL, Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
				calls.Add(1)
				return s.add(c, lasts, false), nil
			}}
		})
		r := testharness.Explore(t, h, append(options, goesOn, scenarios.Seed(1), scenarios.Plans(50), scenarios.Without(scenarios.Concurrent))...)
		return r, calls.Load()
	}
	_, once := marks(mapTTL, scenarios.Accept(scenarios.CrashBlocksMessage, "at most once"))
	r, calls := marks(mapTTL)
	wantTexts(t, r.Explain(), "LOST: When a worker crashes", "it was marked", "scenarios.CrashBlocksMessage", "Apart from that, the run found nothing")
	if calls > once+once/10 {
		t.Errorf("%d calls, and %d with the risk accepted", calls, once)
	}
	r, _ = marks(mapTTL - time.Hour)
	isOfRisk := func(f checker.Finding) bool { return strings.Contains(strings.Join(f.Lines, ""), "CrashBlocksMessage") }
	if r.Verdict != checker.Violated || !slices.ContainsFunc(r.Findings, isOfRisk) {
		t.Errorf("want the bug and the risk:\n%s", r.Explain())
	}
}

func TestPassSaysThatEffectByKeyWasIgnored(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	r := handwrittenOnly(t, func() scenarios.Store {
		s := locking(mapLease, mapTTL)
		mark := s.Complete
		s.Complete = func(ctx context.Context, c scenarios.Call) error {
			if err := c.Apply(ctx); err != nil {
				return err
			}
			return mark(ctx, c)
		}
		return s
	}, acceptsBareRefusal, scenarios.Accept(scenarios.LateWorker, "the store has no tokens"))
	wantTexts(t, report.Summary(&r), ": pass", "ignored: the effect")
}

// The store is right if its callback cannot fail, but this test hands on the error.
func TestInfallibleCallbackIsToldItsRemedy(t *testing.T) {
	once := func() scenarios.Store {
		var seen sync.Map
		return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
			if _, isDuplicate := seen.LoadOrStore(c.Key(), true); isDuplicate {
				return false, nil
			}
			return true, c.Apply(ctx)
		}}
	}
	r := handwrittenOnly(t, once, goesOn)
	wantTexts(t, r.Explain(), "NoLostEffect", "If your callback cannot fail, let the test drop the error")
}
