package selfcheck_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/selfcheck"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

func run(t *testing.T, h adapters.Harness) (*selfcheck.Result, error) {
	t.Helper()
	c := &config.Config{Seed: 1, HasSeed: true, Plans: 200, Budget: config.DefaultBudget}
	return selfcheck.Run(t.Context(), target.Target{Harness: &h}, c)
}

// A precision of 60 days excuses every lease that ends at the wrong time. The store passes, and only the self-check
// tells.
func TestContractThatExcusesLeasesIsFound(t *testing.T) {
	testlevel.CI(t, "it runs a whole self-check")
	const day = 24 * time.Hour
	h := testharness.Memory()
	h.Contract.Precision, h.Contract.Window = 60*day, 3_000*day
	r, err := run(t, h)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ends a lease too early", "ends a lease too late"} {
		if !slices.Contains(r.Missed(), name) || !strings.Contains(r.String(), "would not notice if your store did this: it "+name) {
			t.Errorf("want a store that %s to be named as not caught:\n%v", name, r)
		}
	}
	if len(r.Missed()) > len(r.Rows)/2 {
		t.Errorf("the other saboteurs have nothing to do with leases:\n%v", r)
	}
}

func TestBrokenStoreIsToldFirst(t *testing.T) {
	r, err := run(t, testharness.Broken(flawed.ClaimsAlways))
	if err == nil || !strings.Contains(err.Error(), "fails without any saboteur") {
		t.Errorf("error %v, result %v; want an error that says that the store itself fails", err, r)
	}
}

func TestWaivedInvariantIsNotMissed(t *testing.T) {
	testlevel.CI(t, "it runs a whole self-check")
	h := testharness.Memory()
	h.Contract.Waivers = []model.Waiver{{Invariant: model.BalanceKept, Reason: "amounts are rounded"}}
	r, err := run(t, h)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Missed()) > 0 || !strings.Contains(r.String(), "waived: BalanceKept") {
		t.Errorf("want a line about the waived BalanceKept, and nothing missed:\n%v", r)
	}
}

// Only workers that call at the same moment can get one answer.
func TestTierThatTestLeavesOutCatchesNothing(t *testing.T) {
	h := testharness.Memory()
	c := &config.Config{Seed: 1, HasSeed: true, Plans: 200, Budget: config.DefaultBudget, Only: []plan.Tier{plan.Stepped}}
	r, err := selfcheck.Run(t.Context(), target.Target{Harness: &h}, c)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(r.Missed(), []string{"gives two claim attempts at the same moment one answer"}) {
		t.Errorf("want only the race to be missed:\n%v", r)
	}
	for _, row := range r.Rows {
		if row.Plans > c.Plans {
			t.Errorf("%s: %d plans, but the test runs %d", row.Saboteur, row.Plans, c.Plans)
		}
	}
}
