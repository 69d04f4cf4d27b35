package testrun_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

const stepsVariable = "TEST_EFFECTONCE_STEPS"

// TestOfUser is the test that runUserTest starts in another process.
func TestOfUser(t *testing.T) {
	missing := func(context.Context, backend.Options) (*backend.Server, error) {
		return nil, &backend.Absent{Server: "postgres", Remedy: "postgres://me:hunter2@db is gone"}
	}
	for step := range strings.FieldsSeq(os.Getenv(stepsVariable)) {
		switch step {
		case "MustRun":
			scenarios.MustRun(t)
		case "missing":
			backend.Share(missing).Need(t)
		case "subtest":
			t.Run("inbox", func(t *testing.T) { backend.Share(missing).Need(t) })
		case "found":
			backend.Share(func(context.Context, backend.Options) (*backend.Server, error) { return &backend.Server{}, nil }).Need(t)
		case "Skip":
			t.Skip("not today")
		case "Fatal":
			t.Fatal("the set-up failed")
		case "Test":
			scenarios.Test(t, memoryHarness(), scenarios.Only(scenarios.Handwritten))
		}
	}
}

func memoryHarness() scenarios.Harness {
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	return scenarios.Harness{
		Drop: spaces.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return struct{ model.Store }{spaces.Get(env.Namespace).Open()}, nil // without its effects, which the test would have to count
		},
	}
}

// runUserTest runs TestOfUser with these steps, in a package below the working directory. Its EFFECTONCE_OUT is the relative runs.
func runUserTest(t *testing.T, steps, result string, env ...string) string {
	t.Helper()
	must(t, os.WriteFile("go.mod", []byte("module example.com/shop\n"), 0o644))
	must(t, os.MkdirAll("orders", 0o755))
	self, err := os.Executable()
	must(t, err)
	cmd := exec.CommandContext(t.Context(), self, "-test.v", "-test.run=^TestOfUser$")
	cmd.Dir = "orders"
	cmd.Env = append([]string{stepsVariable + "=" + steps, "EFFECTONCE_OUT=runs"}, env...)
	out, _ := cmd.CombinedOutput() // the result is in the text
	if !strings.Contains(string(out), "--- "+result+": TestOfUser (") {
		t.Fatalf("%s: want %s:\n%s", steps, result, out)
	}
	return string(out)
}

// builtGate is the path of the command.
type builtGate string

func buildGate(t *testing.T) builtGate {
	t.Helper()
	path := filepath.Join(t.TempDir(), "gate.exe") // Windows needs the ending
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", path, "../../ci/gate").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return builtGate(path)
}

func (g builtGate) want(t *testing.T, args string, code int, says ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), string(g), strings.Fields(args)...)
	out, _ := cmd.Output() // the exit code is checked below
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Errorf("gate %s: exit code %d, want %d:\n%s", args, got, code, out)
	}
	for _, text := range says {
		if !strings.Contains(string(out), text) {
			t.Errorf("gate %s does not say %q:\n%s", args, text, out)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestGateNamesSkippedTest(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	gate := buildGate(t)
	const (
		ofPackage = " of github.com/effectonce/effectonce/adapters/testrun`: "
		noServer  = ofPackage + "`backend: no postgres: postgres://***@db is gone`"
		ownSkip   = ofPackage + "`the test called t.Skip; go test -v shows why`"
	)
	for _, c := range []struct{ steps, result, says string }{
		{"missing", "SKIP", "`TestOfUser" + noServer},
		{"MustRun found missing", "FAIL", "`TestOfUser" + noServer},
		{"MustRun subtest", "PASS", "`TestOfUser/inbox" + noServer},
		{"MustRun Skip", "FAIL", "`TestOfUser" + ownSkip},
		{"found Skip", "SKIP", "`TestOfUser" + ownSkip},
	} {
		t.Run(c.steps, func(t *testing.T) {
			t.Chdir(t.TempDir())
			runUserTest(t, c.steps, c.result)
			gate.want(t, "runs", 2, "0 reports read", "Skipped tests: 1.", c.says)
		})
	}
}

func TestLatestOfSkipAndRunCounts(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	gate := buildGate(t)
	t.Chdir(t.TempDir())
	const strict = "-forbid-skips -require TestOfUser -min-plans 0 runs"
	runUserTest(t, "missing", "SKIP")
	runUserTest(t, "Test", "PASS")
	gate.want(t, strict, 0)

	runUserTest(t, "missing", "SKIP")
	gate.want(t, "-require TestOfUser runs", 2, "the report of an earlier run does not count")
	runUserTest(t, "found Skip", "SKIP")
	runUserTest(t, "found Fatal", "FAIL")
	gate.want(t, "-require TestOfUser runs", 2, "the test called t.Skip")

	runUserTest(t, "found", "PASS") // like a test with only a SelfCheck, it writes no report
	gate.want(t, strict, 0)
}

// One test may check a store in memory, and then find no server for the next one.
func TestReportBeforeSkipInOneRunCounts(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	gate := buildGate(t)
	t.Chdir(t.TempDir())
	runUserTest(t, "Test missing", "SKIP")
	gate.want(t, "-require TestOfUser -min-plans 0 runs", 0, "Skipped tests: 1.")
	gate.want(t, "-forbid-skips -min-plans 0 runs", 2)

	runUserTest(t, "missing", "SKIP")
	gate.want(t, "-require TestOfUser -min-plans 0 runs", 2, "the report of an earlier run does not count")
}

func TestShardKeepsSkipOfAnother(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	gate := buildGate(t)
	t.Chdir(t.TempDir())
	runUserTest(t, "missing", "SKIP", "EFFECTONCE_SHARD=1/3")
	runUserTest(t, "missing", "SKIP", "EFFECTONCE_SHARD=2/3")
	runUserTest(t, "found", "PASS", "EFFECTONCE_SHARD=3/3")
	gate.want(t, "runs", 2, "Skipped tests: 2.", "shard 1/3", "shard 2/3")
}

func TestUnwritableSkipFailsTest(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("runs", nil, 0o644))
	out := runUserTest(t, "missing", "FAIL")
	if !strings.Contains(out, "the gate will miss that this test was skipped") {
		t.Errorf("the failure does not say why:\n%s", out)
	}
}

func TestSkipWithoutOutWritesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	runUserTest(t, "missing", "SKIP", "EFFECTONCE_OUT=")
	for _, pattern := range []string{"github.com", "*/github.com"} {
		if found, _ := filepath.Glob(pattern); found != nil {
			t.Errorf("the test left %s", found)
		}
	}
}
