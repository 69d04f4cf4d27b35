package campaign_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestWaiverEndsAtItsDate(t *testing.T) {
	h := testharness.Broken(flawed.NeverPruned)
	h.Contract.Waivers = []model.Waiver{{Invariant: model.ForgottenAfterWindow, Reason: "pruned by hand, each spring"}}
	r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Plans(300), scenarios.Only(scenarios.Stepped))
	if r.Verdict == checker.Violated || !strings.Contains(fmt.Sprint(r.Unchecked), "each spring") {
		t.Fatalf("waived: %s, not promised %v\n%s", r.Verdict, r.Unchecked, r.Explain())
	}
	if len(r.Waivers) != 1 || r.Waivers[0].Invariant != model.ForgottenAfterWindow || r.Waivers[0].Reason != "pruned by hand, each spring" {
		t.Errorf("the report's waivers are %v", r.Waivers)
	}
	h.Contract.Waivers[0].Until = time.Date(2020, time.March, 1, 0, 0, 0, 0, time.UTC)
	r = testharness.Explore(t, h, scenarios.Seed(1))
	if r.Verdict != checker.Violated || len(r.Waivers) != 0 || !strings.Contains(fmt.Sprint(r.Observed), "its waiver ended on 2020-03-01") || strings.Contains(fmt.Sprint(r.Unchecked), "waiver") {
		t.Fatalf("expired: %s, not promised %v, waivers %v", r.Verdict, r.Unchecked, r.Waivers)
	}
}

// Each of these correct stores has a contract that allows something unusual.
func TestUnusualContractIsNoViolation(t *testing.T) {
	stores := scenarios.PerNamespace(func() *flawed.Memory {
		m := flawed.NewMemory(flawed.None)
		m.PruneLimit = 1
		return m
	})
	prunesOne := testharness.Broken(flawed.None)
	prunesOne.Name, prunesOne.Contract.PruneAtMost = "prunes at most one", 1
	prunesOne.Open = func(_ context.Context, env scenarios.Env) (model.Store, error) {
		return struct{ model.Store }{stores.Get(env.Namespace)}, nil // a Reader would show which record was removed
	}
	numbers := testharness.Broken(flawed.None)
	numbers.Name, numbers.Contract.AcceptsKey = "numbers only", func(_, id string) error {
		_, err := strconv.ParseUint(id, 10, 64)
		return err
	}
	unknown := testharness.Broken(flawed.None)
	unknown.Name, unknown.Outcome = "all errors are unknown", func(error) model.Outcome { return model.Unknown }
	for _, h := range []scenarios.Harness{prunesOne, numbers, unknown} {
		t.Run(h.Name, func(t *testing.T) {
			r := testharness.Explore(t, h, scenarios.Plans(200), scenarios.Only(scenarios.Stepped))
			if r.Verdict == checker.Violated {
				t.Fatal(r.Explain(), r.Plan)
			}
			// A run passes only if it reaches this situation.
			if situation := "forgotten message claimed again"; r.Reached[situation] == 0 {
				t.Errorf("none of %d plans reached %q", r.Counts.Plans, situation)
			}
		})
	}
}

func TestReportListsUncheckedInvariants(t *testing.T) {
	h := completesByKey()
	h.Contract.CompletesByKey = "one worker"
	r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Plans(500), scenarios.Only(scenarios.Stepped))
	if r.Verdict != checker.Pass || r.Reached["redelivery met DONE"] == 0 {
		t.Errorf("%s, reached %v", r.Verdict, r.Reached)
	}
	var unchecked []string
	for _, cell := range r.Unchecked {
		unchecked = append(unchecked, string(cell.Invariant)+": "+cell.Why)
	}
	want := []string{
		"StaleClaimRefused: completes by key: one worker",
		"StaleClaimRefusedAfterForgetting: no Fencer",
		"AtMostOneEffect: no EffectCommitter",
		"NoLostEffect: the chaos tier has not run",
		"BalanceKept: no EffectCommitter",
		"SurvivesRestart: the store runs in the test process, without a server",
	}
	if !slices.Equal(unchecked, want) {
		t.Errorf("unchecked: %q\nwant %q", unchecked, want)
	}
}

// The memory store refuses an empty lease and empty ids. A plan with such input still runs and is judged.
func TestRefusedInputIsNoViolation(t *testing.T) {
	for _, plan := range []string{
		`effectonce plan 1; worker w1 zone=0; key k1 "orders" "m"; w1 begin k1; end 1`,
		`effectonce plan 1; worker w1 zone=0; key k1 "orders" ""; w1 begin k1 lease=1s; w1 complete k1; end 2`,
		`effectonce plan 1; worker w1 zone=0; key k1 "" "m"; w1 begin k1 lease=1s; end 1`,
	} {
		t.Setenv("EFFECTONCE_PLAN", plan)
		if r := testharness.Explore(t, testharness.Memory()); len(r.Reasons) != 0 || !strings.Contains(r.History, "refusal=refused") {
			t.Errorf("%s\n%s%s", plan, r.Explain(), r.History)
		}
	}
}
