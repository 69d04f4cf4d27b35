package campaign_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestReportNamesHandwrittenPlans(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	r := testharness.Explore(t, testharness.Memory(), scenarios.Seed(1), scenarios.Plans(20))
	for _, want := range []string{
		"a duplicate delivery is handled once", "six consumers at once handle a message once",
		"a handler that fails twice is tried a third time", "a crash holds the message until its lease ends", "prune defines the window",
	} {
		if !slices.Contains(r.HandWritten, want) {
			t.Errorf("%q is missing in %q", want, r.HandWritten)
		}
	}
}

// If the budget ends first, the report must not name plans that did not run.
func TestHandwrittenPlansEndWithBudget(t *testing.T) {
	r := testharness.Explore(t, testharness.Memory(), scenarios.Budget(time.Nanosecond), scenarios.Only(scenarios.Handwritten))
	if r.Verdict != checker.Inconclusive || len(r.HandWritten) != 0 || r.Counts.Plans != 0 {
		t.Errorf("%s, handwritten plans %q, %d plans; want inconclusive and no plans", r.Verdict, r.HandWritten, r.Counts.Plans)
	}
}

func TestEditedHistoryIsRefusedWithOperation(t *testing.T) {
	r := testharness.Explore(t, testharness.Broken(flawed.TakeoverTooLate), scenarios.Seed(1))
	edited := strings.Replace(r.History, "op 2 ", "op 3 ", 1)
	if edited == r.History {
		t.Fatal("the history has no second operation")
	}
	if _, err := scenarios.Judge([]byte(edited), model.Contract{}); err == nil || !strings.Contains(err.Error(), "operation 2") {
		t.Fatalf("error %v, want one that names operation 2", err)
	}
	again, err := scenarios.Judge([]byte(r.History), model.Contract{})
	if err != nil || again.Reasons[0].Invariant != r.Reasons[0].Invariant {
		t.Fatalf("the original history: %v, %v; want %s as before", again.Reasons, err, r.Reasons[0].Invariant)
	}
}

func TestOutFolderHasPlanHistoryAndReport(t *testing.T) {
	t.Setenv("EFFECTONCE_OUT", "") // it would override the option
	dir := t.TempDir()
	r := testharness.Explore(t, testharness.Broken(flawed.DoneForgotten), scenarios.Out(dir), scenarios.Only(scenarios.Stepped), scenarios.Seed(3))
	for _, name := range []string{"plan.txt", "history.txt", "report.json", "report.html"} {
		text, err := os.ReadFile(filepath.Join(filepath.Dir(r.Files[0]), name))
		if err != nil || len(text) == 0 {
			t.Errorf("%s: %d bytes, %v", name, len(text), err)
		}
	}
	if len(r.Files) != 4 {
		t.Errorf("the report names the files %v", r.Files)
	}
	passed := testharness.Explore(t, testharness.Memory(), scenarios.Out(dir), scenarios.Only(scenarios.Stepped), scenarios.Plans(100))
	if len(passed.Files) != 2 {
		t.Fatalf("a passed run left the files %v, want a report and its page", passed.Files)
	}
	if _, err := os.Stat(passed.Files[0]); err != nil {
		t.Error(err)
	}
}

// The process may die while a failing plan shrinks, which takes a while. The violation has to be on disk by then.
func TestViolationIsWrittenBeforePlanShrinks(t *testing.T) {
	t.Setenv("EFFECTONCE_OUT", "") // it would override the option
	dir, h, written := t.TempDir(), testharness.Broken(flawed.DoneForgotten), atomic.Bool{}
	drop := h.Drop
	h.Drop = func(ctx context.Context, namespace string) error { // the shrinker uses many namespaces
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if filepath.Base(path) == "report.json" {
				text, _ := os.ReadFile(path)
				written.Store(written.Load() || strings.Contains(string(text), `"verdict": "violated"`))
			}
			return err
		})
		return errors.Join(err, drop(ctx, namespace))
	}
	if r := testharness.Explore(t, h, scenarios.Out(dir), scenarios.Only(scenarios.Stepped), scenarios.Seed(3)); r.Verdict != checker.Violated {
		t.Fatal(r.Explain())
	}
	if !written.Load() {
		t.Error("the violation was written only after the plan had shrunk")
	}
}
