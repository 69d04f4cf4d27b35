package ci_test

import (
	"fmt"
	"go/ast"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// inScript runs commands with the functions and lists of .ci/tests, and returns what they print.
func inScript(t *testing.T, commands string) string {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("the script needs bash")
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-O", "extglob", "-c", "source .ci/tests\n"+commands)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return strings.TrimSpace(string(out))
}

func allParts(t *testing.T) []string { return strings.Fields(inScript(t, `echo "${all_parts[@]}"`)) }

func TestNightlyWorkflowRunsEachPart(t *testing.T) {
	text := readText(t, nightly)
	if want := "part: [" + strings.Join(allParts(t), ", ") + "]"; !strings.Contains(text, want) {
		t.Errorf("the workflow lacks %q", want)
	}
	withPrograms := strings.Fields(inScript(t, `echo "${parts_with_programs[@]}"`))
	for _, part := range allParts(t) {
		isExcluded := strings.Contains(text, "{ seed: fresh, part: "+part+" }")
		if isExcluded == slices.Contains(withPrograms, part) {
			t.Errorf("%s: the workflow and the script disagree on whether it gets a fresh seed", part)
		}
	}
}

func TestPageDescribesEachPart(t *testing.T) {
	page := readText(t, "ci/README.md")
	for _, part := range allParts(t) {
		if !strings.Contains(page, "\n| `"+part+"` |") {
			t.Errorf("ci/README.md has no row for the part %s", part)
		}
	}
}

func TestEachPackageHasPart(t *testing.T) {
	used := strings.Fields(inScript(t, `for package in $(tested_packages); do part_of "$package"; done | sort -u`))
	used = append(used, "releases") // it has some tests of ci/outside
	slices.Sort(used)
	if parts := slices.Sorted(slices.Values(allParts(t))); !slices.Equal(used, parts) {
		t.Errorf("the packages have the parts %q, want %q", used, parts)
	}
}

func TestPartOfReleasesHasItsTests(t *testing.T) {
	const count = `grep -h -o '^func Test\w*' ci/outside/*_test.go | cut -c6- | grep -c -E "$tests_of_releases"`
	if found := strings.TrimSpace(inScript(t, count)); found != "2" {
		t.Errorf("tests_of_releases matches %s tests, want the listings and the baseline", found)
	}
}

// The script has to end before its job does, because only then it says what has failed.
func TestWorkflowsOutlastScript(t *testing.T) {
	number := func(pattern, text string) int {
		all := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
		if all == nil {
			t.Fatalf("no line matches %q", pattern)
		}
		n, _ := strconv.Atoi(all[len(all)-1][1]) // the pattern has only digits
		return n
	}
	limit := number(`time_limit=(\d+)`, readText(t, ".ci/run")) / 60
	for _, file := range []string{workflow, nightly} {
		job, _, _ := strings.Cut(readText(t, file), " bash .ci/run")
		if minutes := number(`timeout-minutes: (\d+)`, job); minutes <= limit || minutes > limit+15 {
			t.Errorf("%s allows %d minutes, and the script %d", file, minutes, limit)
		}
	}
}

func TestWorkflowsNameFixedImage(t *testing.T) {
	for _, file := range []string{workflow, nightly, "ci/campaign/github.yml", "ci/campaign/github-pull-request.yml"} {
		if strings.Contains(readText(t, file), "-latest") {
			t.Errorf("%s: a new runner image could change its result", file)
		}
	}
}

func TestFreshSeedFailsOnlyForUntrueVerdict(t *testing.T) {
	const begin, end = "--- FAIL: TestHandlers (1.00s)\n    handlers_test.go:9: ", "\nFAIL\nFAIL\thandlers\t1.0s\nFAIL\n"
	for name, c := range map[string]struct {
		seed, exitCode int
		log, want      string
	}{
		"another sentence":      {7, 1, begin + "want LOST" + end, "tolerated"},
		"on the fixed seed":     {1, 1, begin + "want LOST" + end, "fails"},
		"an untrue verdict":     {7, 1, begin + untrueMark(t) + "a wrong program" + end, "fails"},
		"a red scenarios.Test":  {7, 1, begin + "DOUBLED\n        report:      file:///report.html" + end, "fails"},
		"a false property":      {7, 1, begin + "[rapid] failed after 3 tests" + end, "fails"},
		"a panic":               {7, 1, begin + "want LOST\npanic: nil map" + end, "fails"},
		"a data race":           {7, 1, begin + "\nWARNING: DATA RACE" + end, "fails"},
		"an early exit":         {7, 1, begin + "want LOST\nFAIL\thandlers\t1.0s\nFAIL\n", "fails"},
		"a build error":         {7, 1, "FAIL\thandlers [build failed]\nFAIL\n", "fails"},
		"the end of the script": {7, 124, begin + "want LOST" + end, "fails"},
	} {
		log := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(log, []byte(c.log), 0o644); err != nil {
			t.Fatal(err)
		}
		const decide = "fixed_seed=1 seed=%d; is_tolerated handlers %d '%s' && echo tolerated || echo fails"
		if got := inScript(t, fmt.Sprintf(decide, c.seed, c.exitCode, log)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// untrueMark reads testharness.Untrue, which this package may not import.
func untrueMark(t *testing.T) string {
	_, after, _ := strings.Cut(readText(t, "scenarios/internal/fixture/testharness/true_verdict.go"), `const Untrue = "`)
	mark, _, _ := strings.Cut(after, `"`)
	return mark
}

// The script finds a test that runs alone by its text. If it were parallel, it would run beside the next such test.
func TestLoneTestsAreNotParallel(t *testing.T) {
	for _, s := range sources(t) {
		for _, d := range s.syntax.Decls {
			f, isFunction := d.(*ast.FuncDecl)
			if !isFunction || f.Body == nil || !callsAnywhere(f.Body, "testlevel", "Alone") {
				continue
			}
			isTest := strings.HasPrefix(f.Name.Name, "Test")
			if !isTest || !callsDirectly(f.Body, "testlevel", "Alone") || callsDirectly(f.Body, "t", "Parallel") {
				t.Errorf("%s: %s has to be a test that calls testlevel.Alone itself, and not t.Parallel", s.name, f.Name)
			}
		}
	}
}

func callsAnywhere(body *ast.BlockStmt, receiver, name string) bool {
	for node := range ast.Preorder(body) {
		if isCallOf(node, receiver, name) {
			return true
		}
	}
	return false
}

func callsDirectly(body *ast.BlockStmt, receiver, name string) bool {
	return slices.ContainsFunc(body.List, func(s ast.Stmt) bool {
		expression, isExpression := s.(*ast.ExprStmt)
		return isExpression && isCallOf(expression.X, receiver, name)
	})
}

func isCallOf(node ast.Node, receiver, name string) bool {
	call, isCall := node.(*ast.CallExpr)
	return isCall && types.ExprString(call.Fun) == receiver+"."+name
}
