package report_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// The test starts its binary again with this variable, because the test of a broken store fails.
const storeWithFlaw = "STORE_WITH_FLAW"

func TestRunHasAttributes(t *testing.T) {
	if flaw, isChild := os.LookupEnv(storeWithFlaw); isChild {
		scenarios.Test(t, testharness.Broken(flawed.Flaw(flaw)), scenarios.Only(scenarios.Handwritten))
		return
	}
	for flaw, want := range map[flawed.Flaw][]string{
		flawed.None:          {"verdict pass\n", "coverage partial\n", "seed 7\n", "plans "},
		flawed.DoneForgotten: {"verdict violated\n", "seed 7\n", "plans ", "invariant DoneStaysDone\n"},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRunHasAttributes$", "-test.v", "-test.timeout=1m")
		cmd.Dir = t.TempDir() // the failing plan is kept there
		cmd.Env = append(os.Environ(), storeWithFlaw+"="+string(flaw), "EFFECTONCE_SEED=7", "TMPDIR="+t.TempDir())
		out, _ := cmd.CombinedOutput()
		if n := strings.Count(string(out), "=== ATTR "); n != len(want) {
			t.Errorf("%d attributes, want %d:\n%s", n, len(want), out)
		}
		for _, attribute := range want {
			if !strings.Contains(string(out), "=== ATTR  TestRunHasAttributes effectonce."+attribute) {
				t.Errorf("no attribute %q:\n%s", attribute, out)
			}
		}
	}
}

func TestRunWithErrorHasNoPassingAttribute(t *testing.T) {
	if _, isChild := os.LookupEnv(storeWithFlaw); isChild {
		var opened atomic.Int64
		scenarios.Test(t, scenarios.Harness{OpenHandler: func(context.Context, scenarios.Env) (scenarios.Handler, error) {
			if opened.Add(1) > 4 { // the first plan has passed by then
				return nil, errors.New("too many connections")
			}
			return func(ctx context.Context, m scenarios.Message) error { return m.Apply(ctx) }, nil
		}})
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v=test2json", "-test.timeout=1m")
	cmd.Env = append(os.Environ(), storeWithFlaw+"=", "TMPDIR="+t.TempDir())
	out, _ := cmd.CombinedOutput()
	if said := string(out); !strings.Contains(said, "too many connections") || strings.Contains(said, "verdict pass") || strings.Contains(said, "--- PASS") {
		t.Errorf("want the error, and nothing that has passed:\n%s", said)
	}
}

// In the output of go test -json, each checked invariant is a subtest.
func TestInvariantsAreSubtests(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRunHasAttributes$", "-test.v=test2json", "-test.timeout=1m")
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), storeWithFlaw+"="+string(flawed.DoneForgotten), "TMPDIR="+t.TempDir())
	out, _ := cmd.CombinedOutput()
	for _, want := range []string{"--- FAIL: TestRunHasAttributes/DoneStaysDone (", "--- SKIP: TestRunHasAttributes/NoLostEffect ("} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no line %q:\n%s", want, out)
		}
	}
	if strings.Contains(string(out), "TestRunHasAttributes/SurvivesRestart") {
		t.Errorf("a store without a server has no SurvivesRestart:\n%s", out)
	}
}
