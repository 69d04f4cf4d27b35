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

func TestSelfCheckFailsItsTest(t *testing.T) {
	if flaw, isChild := os.LookupEnv(storeWithFlaw); isChild {
		plans := 500
		if flawed.Flaw(flaw) == flawed.None {
			plans = 1 // too few to catch each saboteur
		}
		scenarios.SelfCheck(t, testharness.Broken(flawed.Flaw(flaw)), scenarios.Only(scenarios.Stepped), scenarios.Plans(plans), scenarios.Seed(1))
		return
	}
	for flaw, want := range map[flawed.Flaw]string{flawed.DoneTakenOver: "fails without any saboteur", flawed.None: "not caught"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = []string{storeWithFlaw + "=" + string(flaw), "TMPDIR=" + t.TempDir()}
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(strings.ToLower(string(out)), want) {
			t.Errorf("want a failure with %q: %v\n%s", want, err, out)
		}
	}
}
