package scenarios_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
)

// testOfExample is the test in which ExampleTest runs. Go passes no test to an Example, and the kit needs one.
var testOfExample *testing.T

func TestExample(t *testing.T) {
	testlevel.CI(t, "it would lengthen the README's main command")
	t.Cleanup(examples.IgnoreSettings())
	testOfExample = t
	ExampleTest()
}

func TestExamplesIgnoreSettings(t *testing.T) {
	testlevel.CI(t, "it runs the Examples again")
	reports := t.TempDir()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^(Example|TestExample$)")
	cmd.Env = append(os.Environ(), "EFFECTONCE_OUT="+reports, "EFFECTONCE_COMPLETE=1", "EFFECTONCE_PLAN=missing.txt")
	output, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "--- PASS: Example") {
		t.Errorf("the Examples did not pass: %v\n%s", err, output)
	}
	if left, err := os.ReadDir(reports); err != nil || len(left) > 0 {
		t.Errorf("the Examples left %v: %v", left, err)
	}
}
