package report_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestRapidFlags(t *testing.T) {
	if _, isChild := os.LookupEnv(storeWithFlaw); isChild {
		options := []scenarios.Option{scenarios.Only(scenarios.Handwritten)}
		if os.Getenv("WITH_SEED_OPTION") != "" {
			options = append(options, scenarios.Seed(9))
		}
		scenarios.Test(t, testharness.Broken(flawed.None), options...)
		return
	}
	const note = "-rapid.checks does not apply to this test; set EFFECTONCE_PLANS"
	for _, c := range []struct{ flags, variables, want, unwanted string }{
		{"-test.v -rapid.seed=5", "", ", seed 5\n", note},
		{"-test.v", "RAPID_SEED=6", ", seed 6\n", note},
		{"-test.v -rapid.seed=5", "EFFECTONCE_SEED=0", ", seed 0\n", note},
		{"-test.v -rapid.seed=5", "WITH_SEED_OPTION=1", ", seed 9\n", note},
		{"-test.v -rapid.seed=0", "RAPID_CHECKS=7", note, ", seed 0\n"},
		{"-test.v -rapid.checks=100", "", note, "FAIL"}, // 100 is the default
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], strings.Fields("-test.run=^TestRapidFlags$ "+c.flags)...)
		cmd.Env = append(strings.Fields(c.variables), storeWithFlaw+"=", "TMPDIR="+t.TempDir())
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), c.want) || strings.Contains(string(out), c.unwanted) {
			t.Errorf("%s %s: want %q and no %q: %v\n%s", c.variables, c.flags, c.want, c.unwanted, err, out)
		}
	}
}
