package processtest_test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// pair tests a program with its bug and without. The right one must have had the least search, unless the time ended.
func pair(t *testing.T, harness func(t *testing.T, bug string) scenarios.Harness, wrong string) {
	t.Run("wrong", func(t *testing.T) {
		r, err := testharness.Run(t, harness(t, "BUG=1"))
		t.Log(r.Explain())
		if err != nil || r.Verdict != checker.Violated || r.Reasons[0].Wrong != wrong {
			t.Fatalf("%v, %s, want %s", err, r.Verdict, wrong)
		}
		if !strings.Contains(r.Output, " has printed") || strings.HasPrefix(r.Replay, "0 of") {
			t.Errorf("replay %q, output %q", r.Replay, r.Output)
		}
	})
	t.Run("right", func(t *testing.T) {
		testlevel.Long(t, "it starts and kills real processes many times")
		r, err := testharness.Run(t, harness(t, "BUG="))
		t.Logf("%s %v %+v\n%s", r.Outcome(), r.Shortfalls, r.Search, strings.Join(append(r.Observed, r.Gaps...), "\n"))
		if err != nil || r.Verdict != checker.Pass || len(r.Doubts) > 0 {
			t.Fatalf("%v %s %s %v", err, r.Explain(), r.Limit, r.Doubts)
		}
		if r.Search == nil || r.Search.Completed == nil || r.Completeness != checker.Complete && !strings.Contains(r.Search.Why, "time") {
			t.Error("the search has not completed its first bound, or has strayed")
		}
	})
}

func build(t testing.TB, folder string) string {
	program := filepath.Join(t.TempDir(), "service")
	if out, err := exec.Command("go", "build", "-o", program, folder).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

// python returns an interpreter that has some modules. Debian's packages are only for its own.
func python(t testing.TB, modules string) string {
	for _, program := range []string{"/usr/bin/python3", "python3"} {
		if exec.Command(program, "-c", "import "+modules).Run() == nil {
			return program
		}
	}
	t.Skip("no python3 has " + modules + "; .ci/run installs them; then add -count=1")
	return ""
}

// nodeModules returns the variable with which node finds some modules.
func nodeModules(t testing.TB, modules ...string) string {
	variable := "NODE_PATH=" + cmp.Or(os.Getenv("NODE_PATH"), "/usr/share/nodejs")
	for _, name := range modules {
		find := exec.Command("node", "-e", "require(process.argv[1])", name)
		if find.Env = append(os.Environ(), variable); find.Run() != nil {
			t.Skipf("node lacks %s; .ci/run unpacks it", name)
		}
	}
	return variable
}
