package campaign_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestDemandOutlastsEveryTimeLimit(t *testing.T) {
	testlevel.Long(t, "it searches all races, or does all of the least work")
	needTwoCores(t)
	for name, limit := range map[string]scenarios.Option{
		"Budget": scenarios.Budget(time.Millisecond), "Plans": scenarios.Plans(1), "Duration": scenarios.Duration(time.Millisecond),
	} {
		r := testharness.Explore(t, slotsHarness(""), acceptsBareRefusal, limit, scenarios.Complete())
		if r.Verdict != checker.Pass || r.Completeness != checker.Complete {
			t.Errorf("%s: %+v\n%s", name, r.Shortfalls, r.Explain())
		}
	}
}

func TestOptionThatCutsWorkMakesPassPartial(t *testing.T) {
	testlevel.Long(t, "it searches all races, or does all of the least work")
	for want, cut := range map[string]scenarios.Option{
		"hand-written plans did not run": scenarios.Without(scenarios.Handwritten), "no forced race": scenarios.Without(scenarios.Concurrent),
		"no fault of the class window": scenarios.Classes(scenarios.ClassBroker), "of 60 distinct random plans": scenarios.Plans(200),
	} {
		r := testharness.Explore(t, slotsHarness(""), acceptsBareRefusal, cut, scenarios.Seed(1))
		if r.Verdict != checker.Pass || r.Completeness != checker.Partial || !strings.Contains(fmt.Sprint(r.Shortfalls), want) {
			t.Errorf("want %q: %+v\n%s", want, r.Shortfalls, r.Explain())
		}
	}
	r := testharness.Explore(t, slotsHarness(""), acceptsBareRefusal, scenarios.Only(scenarios.Stepped), scenarios.Complete())
	if r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "Only, Without or Classes cut the work") {
		t.Error(r.Explain())
	}
}

func TestDeadlineEndsDemandWithReport(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	ctx, end := context.WithCancelCause(t.Context())
	h, opened := slotsHarness(""), 0
	h.Prepare = func(context.Context, string) error {
		if opened++; opened == 4 {
			end(context.DeadlineExceeded)
		}
		return nil
	}
	h.Contract.SharedNamespace = true // so plans run one at a time
	r, err := scenarios.Explore(deadlineByCause{ctx}, h, scenarios.Complete())
	if err != nil || r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "-timeout") || len(r.Shortfalls) == 0 {
		t.Errorf("%v\n%s", err, r.Explain())
	}
}

// deadlineByCause is a deadline that the test passes at a chosen step, instead of at a time.
type deadlineByCause struct{ context.Context }

func (c deadlineByCause) Err() error { return context.Cause(c.Context) }

// Value hides the inner context, whose children would otherwise take its error.
func (deadlineByCause) Value(any) any { return nil }

// Most drawn faults of the class handler cannot reach a consumer, because it has only one call.
func TestRareFaultIsDrawnUntilItHappens(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	for seed := range uint64(40) {
		r := testharness.Explore(t, testharness.BrokenConsumer(flawed.None), scenarios.Seed(seed), scenarios.Complete(), scenarios.Plans(1),
			scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassHandler))
		if slices.ContainsFunc(r.Shortfalls, func(s checker.Shortfall) bool { return s.FaultClass == string(scenarios.ClassHandler) }) {
			t.Errorf("seed %d: %s", seed, r.Limit)
		}
	}
}
