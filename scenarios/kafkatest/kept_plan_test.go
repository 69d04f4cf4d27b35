package kafkatest_test

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// The test starts its binary again with this variable, because the test of a wrong loop fails.
const afterError = "AFTER_ERROR"

func TestFailingPlanIsKept(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	if then, isChild := os.LookupEnv(afterError); isChild {
		scenarios.Test(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
			return consume(ctx, env, func(err error) error {
				if then == "go on" {
					return nil
				}
				return err
			})
		}), scenarios.AtLeastOnce(), scenarios.Only(scenarios.Handwritten))
		return
	}
	dir := t.TempDir()
	for _, c := range []struct{ then, want string }{
		{"go on", "Each run now begins with them. "},
		{"go on", "An earlier run has saved them. "},
		{"end", ": pass, "},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFailingPlanIsKept$", "-test.v", "-test.timeout=2m")
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), afterError+"="+c.then, "CI=", "EFFECTONCE_KEEP=", "TMPDIR="+t.TempDir())
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), c.want) {
			t.Errorf("want %q:\n%s", c.want, out)
		}
	}
	if files, err := os.ReadDir(dir + "/testdata/effectonce/TestFailingPlanIsKept"); err != nil || len(files) != 1 {
		t.Errorf("%v, %v", files, err)
	}
}
