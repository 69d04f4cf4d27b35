package scenarios_test

import (
	"flag"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
)

// skipExamplesUnderSettings leaves the Examples to TestExamplesPass if the environment has a setting. An Example is cut short on
// purpose, so it would fail under EFFECTONCE_COMPLETE, and its report in EFFECTONCE_OUT would fail the gate. It cannot hide the
// settings itself, because users paste it.
func skipExamplesUnderSettings() error {
	isSet := func(s scenarios.Setting) bool { return os.Getenv("EFFECTONCE_"+s.Name) != "" }
	if !slices.ContainsFunc(scenarios.Settings(), isSet) {
		return nil
	}
	skip := flag.Lookup("test.skip").Value
	if skip.String() == "" {
		return skip.Set("^Example")
	}
	return skip.Set(skip.String() + "|^Example")
}

func TestExamplesPass(t *testing.T) {
	testlevel.CI(t, "it runs the Examples in another process")
	output := runExamples(t)
	if !strings.Contains(output, "--- PASS: Example") {
		t.Errorf("no Example ran:\n%s", output)
	}
}

func TestExamplesAreSkippedUnderSettings(t *testing.T) {
	testlevel.CI(t, "it starts another process")
	output := runExamples(t, "EFFECTONCE_OUT="+t.TempDir())
	if !strings.Contains(output, "no tests to run") {
		t.Errorf("an Example ran:\n%s", output)
	}
}

// runExamples runs the Examples with only these settings.
func runExamples(t *testing.T, settings ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^Example")
	cmd.Env = os.Environ()
	for _, s := range scenarios.Settings() {
		cmd.Env = append(cmd.Env, "EFFECTONCE_"+s.Name+"=") // an empty setting counts as unset
	}
	cmd.Env = append(cmd.Env, settings...)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("the Examples failed: %v\n%s", err, output)
	}
	return string(output)
}
