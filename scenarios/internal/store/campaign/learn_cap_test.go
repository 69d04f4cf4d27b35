package campaign_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// queueCache evicts by a queue. A place counts only if its mark is the key's current one, unless a flaw says otherwise.
type queueCache struct {
	flaw   string
	size   int
	mu     sync.Mutex
	marks  map[string]*cacheMark
	places []*cacheMark
}

type cacheMark struct {
	key string
	end time.Time
}

// The flaws.
const (
	expiredKeepsPlace   = "its TTL or a Prune had ended that record"
	duplicateTakesPlace = "Each of the other messages came twice"
)

func (s *queueCache) mark(_ context.Context, c scenarios.Call) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.marks[c.Key()]
	isNew := old == nil || !c.Now().Before(old.end)
	switch {
	case isNew:
		s.marks[c.Key()] = &cacheMark{c.Key(), c.Now().Add(mapTTL)}
	case s.flaw != duplicateTakesPlace:
		return false, nil
	}
	s.places = append(s.places, s.marks[c.Key()])
	if len(s.places) > s.size {
		oldest := s.places[0]
		s.places = s.places[1:]
		if s.marks[oldest.key] == oldest || s.flaw == expiredKeepsPlace {
			delete(s.marks, oldest.key)
		}
	}
	return isNew, nil
}

func cacheOf(flaw string, size, stated int) func() scenarios.Store {
	return func() scenarios.Store {
		s := &queueCache{flaw: flaw, size: size, marks: map[string]*cacheMark{}}
		return scenarios.Marker{TTL: mapTTL, Cap: stated, Mark: s.mark}
	}
}

func TestFloodReusesItsKeys(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	for _, flaw := range []string{"", expiredKeepsPlace, duplicateTakesPlace} {
		for _, stated := range []int{3000, 2000} {
			r := handwrittenOnly(t, cacheOf(flaw, 3000, stated), testharness.EveryRisk)
			isTrue := r.Verdict == checker.Violated && strings.Contains(testharness.Unwrapped(r.Explain()), flaw)
			if flaw == "" {
				isTrue = r.Verdict == checker.Pass
			}
			if !isTrue {
				t.Errorf("%q with a cap of %d: %s", flaw, stated, r.Explain())
			}
		}
	}
}

func TestUnstatedCapHidesNoOldPlace(t *testing.T) {
	testlevel.Long(t, "it floods a large cache")
	for flaw, want := range map[string]checker.Verdict{"": checker.Pass, expiredKeepsPlace: checker.Violated} {
		h := scenarios.InMemory(cacheOf(flaw, 30_000, 0))
		r := testharness.Explore(t, h, testharness.EveryRisk, scenarios.Only(scenarios.Handwritten), scenarios.Budget(time.Minute))
		sawCap := slices.ContainsFunc(r.Observed, func(line string) bool { return strings.HasPrefix(line, "cap: ") })
		if r.Verdict != want || sawCap != (want == checker.Pass) {
			t.Errorf("%q: want %s, got %s%q", flaw, want, r.Explain(), r.Observed)
		}
	}
}

// A store that evicts the entry which expires first does that, because a lease is shorter than a TTL.
func TestFullStoreKeepsLiveClaims(t *testing.T) {
	const size = 1000
	evictingClaims := func() scenarios.Store {
		s := &mapStore{byKey: map[string]mapRecord{}}
		store, latestClaim := s.functions(), ""
		store.Cap = size
		store.Begin = func(ctx context.Context, c scenarios.Call) (bool, error) {
			granted, err := s.begin(ctx, c)
			s.mu.Lock()
			defer s.mu.Unlock()
			if granted && len(s.byKey) > size {
				if latestClaim != c.Key() && s.byKey[latestClaim].marked.IsZero() {
					delete(s.byKey, latestClaim)
				}
				latestClaim = c.Key()
			}
			return granted, err
		}
		return store
	}
	r := handwrittenOnly(t, evictingClaims, testharness.EveryRisk)
	wantTexts(t, r.Explain(), "ExclusiveClaim", "the earlier claim was live")

	keepingClaims := func() scenarios.Store {
		store := newMapStore("")
		store.Cap = size
		return store
	}
	r = handwrittenOnly(t, keepingClaims, testharness.EveryRisk)
	if gaps := strings.Join(r.Gaps, "\n"); r.Verdict != checker.Pass || strings.Contains(gaps, "the cap, for messages") {
		t.Errorf("%s\n%s", r.Explain(), gaps)
	}
}
