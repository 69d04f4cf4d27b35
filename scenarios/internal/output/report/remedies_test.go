package report_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

func TestRemedyIsOneThatTheTestLacks(t *testing.T) {
	onlyStepped := []scenarios.Option{scenarios.Only(scenarios.Stepped), scenarios.Plans(300), scenarios.Seed(1)}
	for name, c := range map[string]struct {
		options      []scenarios.Option
		cause, wants string
	}{
		"partial": {
			onlyStepped,
			"hand-written plans did not run",
			"what to do: Run the test with the option scenarios.Complete(), which takes the time that the work needs, and without Only, Without and Classes.\n",
		},
		"demanded": {
			append(onlyStepped, scenarios.Complete()),
			"the pass is not complete: Only, Without or Classes cut the work",
			"what to do: Run the test without Only, Without and Classes.\nlast resort: scenarios.AllowPartial() lets the test pass as partial.\n",
		},
	} {
		r := testharness.Explore(t, testharness.Memory(), c.options...)
		if text := report.Summary(&r) + r.Limit; !strings.Contains(text, c.cause) {
			t.Errorf("%s: want %q in\n%s", name, c.cause, text)
		}
		if got := report.Remedies(&r, scenarios.Must(config.New(c.options, false)), ""); got != c.wants {
			t.Errorf("%s: got %q, want %q", name, got, c.wants)
		}
	}
}

func TestDeadlineIsTheOnlyCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		h := testharness.Memory()
		h.Prepare = func(context.Context, string) error {
			time.Sleep(3 * time.Second)
			return nil
		}
		r, err := scenarios.Explore(ctx, h, scenarios.Complete())
		const want = "the pass is not complete: the run ended at its deadline, so raise go test's -timeout; " +
			"its time went into trying the store (51s), setting up (9s)"
		if remedies := report.Remedies(&r, &config.Config{Complete: true}, ""); err != nil || r.Limit != want || !strings.HasPrefix(remedies, "last resort") {
			t.Errorf("%v\n%s\n%s", err, r.Limit, remedies)
		}
	})
}

func TestRemedyFollowsKindAndNotWords(t *testing.T) {
	r := checker.Report{Verdict: checker.Pass, Scenario: "relay", Scope: &checker.Scope{}, RandomPlans: map[string]int{"concurrent": 20}}
	r.Doubts = []string{note.Add(&r, note.SharedExpiry, `the effect "did not run"`), note.Add(&r, note.BusyMachine, "only on the page")}
	r.Assess()
	if got := report.Remedies(&r, &config.Config{}, "  "); got != "  what to do: Give each record its own TTL.\n" {
		t.Error(got)
	}
	r.Verdict = checker.Inconclusive
	if got := report.Remedies(&r, &config.Config{}, ""); got != "" {
		t.Errorf("a run that has ended early gets the remedy of a shortfall: %s", got)
	}
}
