package ci_test

import (
	"go/ast"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
)

const (
	workflow = ".github/workflows/verify.yml"
	nightly  = ".github/workflows/nightly.yml"
)

// Without the history, the checks of the releases skip.
func TestWorkflowFetchesTheReleases(t *testing.T) {
	for file, command := range map[string]string{workflow: " bash .ci/run -strict\n", nightly: " bash .ci/run -strict -long "} {
		before, _, found := strings.Cut(readText(t, file), command)
		if job := before[strings.LastIndex(before, "runs-on:"):]; !found || !strings.Contains(job, "fetch-depth: 0") {
			t.Errorf("%s: a job has to run %q, and needs fetch-depth: 0", file, command)
		}
	}
}

// A wrong command in the workflow fails only on GitHub. This test finds it earlier.
func TestWorkflowCommandsExist(t *testing.T) {
	text := readText(t, workflow)
	commands := regexp.MustCompile(`(?m)^ +run: (.*)$`).FindAllStringSubmatch(text, -1)
	kinds := map[string]int{}
	for _, c := range commands {
		line := strings.TrimPrefix(c[1], `sudo -E env "PATH=$PATH" `)
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "go run ./ci/gate "):
			kinds["gate"]++
		case strings.HasPrefix(line, "go test "):
			kinds["test"]++
			if info, err := os.Stat(filepath.Join(root, words[2])); err != nil || !info.IsDir() {
				t.Errorf("%s: the package does not exist (%v)", line, err)
			}
			checkTestNames(t, line, words[2])
		case words[0] == "bash":
			kinds["script"]++
			if info, err := os.Stat(filepath.Join(root, words[1])); err != nil || info.Mode()&0o100 == 0 {
				t.Errorf("%s: not an executable script (%v)", line, err)
			}
		case strings.HasPrefix(line, "docker pull -q "):
			kinds["image"]++
			if !strings.Contains(readText(t, "scenarios/manual/settings.md"), "`"+words[3]+"`") {
				t.Errorf("%s: scenarios/manual/settings.md does not name this image", line)
			}
		case words[0] != "sudo":
			t.Errorf("%s: this test does not know the command; add a case", line)
		}
	}
	if kinds["gate"] != 1 || kinds["test"] != 2 || kinds["image"] != 2 || kinds["script"] != 1 {
		t.Errorf("the workflow runs %v, want two test commands, two images, the gate and the script", kinds)
	}
	if strings.Contains(text, "run: |") {
		t.Error("this test cannot check a command with several lines; put it into a script")
	}
}

func TestGateRequiresServersOfWorkflow(t *testing.T) {
	text := readText(t, workflow)
	required := regexp.MustCompile(`EFFECTONCE_REQUIRE: (\S+)`).FindAllStringSubmatch(text, -1)
	asked := regexp.MustCompile(`-require (\S+)`).FindStringSubmatch(text)
	if len(required) == 0 || asked == nil {
		t.Fatal("the workflow needs EFFECTONCE_REQUIRE and the gate's -require")
	}
	stores := strings.Split(asked[1], ",")
	for _, r := range required {
		for name := range strings.SplitSeq(r[1], ",") {
			if !slices.Contains(stores, name) {
				t.Errorf("EFFECTONCE_REQUIRE has %s, but the gate's -require does not", name)
			}
		}
	}
	known := []string{backend.EnvBackend, backend.EnvRequire, backend.EnvPostgresDSN, backend.EnvRedisURL}
	for _, s := range scenarios.Settings() {
		known = append(known, "EFFECTONCE_"+s.Name)
	}
	for _, name := range regexp.MustCompile(`EFFECTONCE_[A-Z_]+`).FindAllString(text, -1) {
		if !slices.Contains(known, name) {
			t.Errorf("unknown setting %s", name)
		}
	}
}

func TestWorkflowKeepsReports(t *testing.T) {
	text := readText(t, workflow)
	out := regexp.MustCompile(`EFFECTONCE_OUT: (.+)`).FindStringSubmatch(text)
	if out == nil || !strings.Contains(text, "path: "+out[1]+"\n") || !strings.Contains(text, `"$EFFECTONCE_OUT"`) {
		t.Errorf("the tests write to %q; the gate and the artifact must use the same folder", out)
	}
	for _, step := range []string{"name: gate\n        if: always()", "name: keep the run\n        if: always()\n        uses: actions/upload-artifact@"} {
		if !strings.Contains(text, step) {
			t.Errorf("this step must also run after a failure:\n%s", step)
		}
	}
	if !strings.Contains(text, `-o "$GITHUB_STEP_SUMMARY"`) {
		t.Error("the gate does not write to $GITHUB_STEP_SUMMARY")
	}
	for _, u := range regexp.MustCompile(`uses: (\S+)`).FindAllStringSubmatch(text, -1) {
		if !regexp.MustCompile(`^actions/[a-z-]+@v[0-9]+$`).MatchString(u[1]) {
			t.Errorf("%s needs a major version", u[1])
		}
	}
}

func TestGateCommandsUseKnownFlags(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	for name, least := range map[string]int{workflow: 1, ".ci/tests": 1, "ci/gate/main.go": 1, "README.md": 1, "scenarios/manual/ci.md": 1,
		"ci/campaign/github-pull-request.yml": 1, "ci/campaign/github.yml": 1, "ci/campaign/gitlab.yml": 1, "ci/campaign/README.md": 2} {
		lines := regexp.MustCompile(`(?m)^.*(/|go tool )gate -.*$`).FindAllString(readText(t, name), -1)
		if len(lines) < least {
			t.Errorf("%s runs the gate in %d lines, want at least %d", name, len(lines), least)
		}
		for _, line := range lines {
			checkFlags(t, line)
		}
	}
}

func TestGateHasOneRecipe(t *testing.T) {
	const rules = "go tool gate -promised NoLostEffect -require Test"
	for _, name := range []string{"README.md", "scenarios/manual/tutorial.md", "scenarios/manual/ci.md", "ci/campaign/github-pull-request.yml"} {
		text := readText(t, name)
		if strings.Count(text, "go tool gate -") != 1 || !strings.Contains(text, rules) {
			t.Errorf("%s must run the gate once, with %q", name, rules)
		}
	}
}

// checkFlags checks that the gate has all flags of a command line.
func checkFlags(t *testing.T, line string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "run", "./ci/gate", "-h")
	cmd.Dir = root
	usage, _ := cmd.CombinedOutput() // -h exits with 2
	var known []string
	for _, f := range regexp.MustCompile(`(?m)^  (-\S+)`).FindAllStringSubmatch(string(usage), -1) {
		known = append(known, f[1])
	}
	args := line[strings.Index(line, "gate -"):]
	used := regexp.MustCompile(` (-[a-z-]+)`).FindAllStringSubmatch(args, -1)
	if len(known) == 0 || len(used) == 0 {
		t.Fatalf("the gate has the flags %q, the line uses %q: %s\n%s", known, used, line, usage)
	}
	for _, f := range used {
		if !slices.Contains(known, f[1]) {
			t.Errorf("%s: the gate has no flag %s; its flags are %q", line, f[1], known)
		}
	}
}

// checkTestNames checks that each name in a -run pattern is a test of the package.
func checkTestNames(t *testing.T, line, dir string) {
	t.Helper()
	pattern := regexp.MustCompile(`-run '\^Test\(([A-Za-z|]+)\)\$'`).FindStringSubmatch(line)
	if pattern == nil {
		t.Fatalf("%s: want -run '^Test(A|B)$'", line)
	}
	var tests []string
	for _, s := range sources(t) {
		if s.test && filepath.Dir(s.name) == filepath.Clean(dir) {
			for _, d := range s.syntax.Decls {
				if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
					tests = append(tests, f.Name.Name)
				}
			}
		}
	}
	for name := range strings.SplitSeq(pattern[1], "|") {
		if !slices.Contains(tests, "Test"+name) {
			t.Errorf("%s: the package has no Test%s", line, name)
		}
	}
}

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
