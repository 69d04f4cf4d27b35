package campaign_test

import (
	"context"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

// handwrittenOnly runs the plans that are the same for each seed.
func handwrittenOnly(t *testing.T, open func() scenarios.Store, options ...scenarios.Option) checker.Report {
	t.Helper()
	options = append(options, scenarios.Only(scenarios.Handwritten), scenarios.Plans(1))
	return testharness.Explore(t, scenarios.InMemory(open), options...)
}

func goesOn(c *config.Config) { c.StopsAtFirst = false }

// Each of these stores tries to hide behind an answer that the model allows a right store. The races behind a risk are among the
// composed stores.
func TestPermissiveMoveHidesNoWrongStore(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	for flaw, want := range map[string]model.InvariantID{
		writesNoDone:        model.RememberedInWindow,   // a DONE message may be called busy during its lease
		markOutlivesResult:  model.DoneStaysDone,        // a cache may call it DONE after its TTL
		keepsFourWindows:    model.ForgottenAfterWindow, // a TTL may be late
		cleansUpBlindly:     model.ExclusiveClaim,       // a broken call may have taken effect
		keepsOldFingerprint: model.TypedAnswers,         // another payload may take a claim over
		grantsAtTimeout:     model.ExclusiveClaim,       // a call may meet a fault
		keepsTwoWindows:     "",                         // scenarios/manual/limits.md names this limit
		"":                  "",
	} {
		r := handwrittenOnly(t, func() scenarios.Store { return newMapStore(flaw) }, testharness.EveryRisk)
		switch {
		case want == "" && r.Verdict != checker.Pass:
			t.Errorf("%q is accused: %s", flaw, r.Explain())
		case want != "" && (r.Verdict != checker.Violated || r.Reasons[0].Invariant != want):
			t.Errorf("%q: want %s, got %s", flaw, want, r.Explain())
		}
	}
}

func TestPassSaysThatAnotherPayloadTakesOver(t *testing.T) {
	r := handwrittenOnly(t, func() scenarios.Store { return newMapStore("") })
	wantTexts(t, report.Summary(&r), "lets another payload take over an abandoned claim", "got the response of another payload")
}

// Its completion keeps a late DONE if it finds the claim, but the claim of another message may have swept that away.
func TestSweptClaimStillExcusesLateCompletion(t *testing.T) {
	sweeping := func() scenarios.Store {
		s := &mapStore{byKey: map[string]mapRecord{}}
		var mu sync.Mutex
		claims := map[string]time.Time{}
		store := s.functions()
		store.Begin = func(ctx context.Context, c scenarios.Call) (bool, error) {
			mu.Lock()
			defer mu.Unlock()
			maps.DeleteFunc(claims, func(_ string, end time.Time) bool { return !c.Now().Before(end) })
			granted, err := s.begin(ctx, c)
			if granted {
				claims[c.Key()] = c.Now().Add(mapLease)
			}
			return granted, err
		}
		store.Complete = func(ctx context.Context, c scenarios.Call) error {
			mu.Lock()
			defer mu.Unlock()
			if _, isClaimed := claims[c.Key()]; !isClaimed {
				return nil
			}
			return s.complete(ctx, c)
		}
		return store
	}
	testharness.WantNoViolation(t, scenarios.InMemory(sweeping), testharness.EveryRisk, scenarios.Only(scenarios.Stepped), scenarios.Plans(500))
}
