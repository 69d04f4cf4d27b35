package outside_test

import (
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

const template = "../../adapters/template"

// The template must pass as it is, and fail after the edit that its comment describes.
func TestCopiedTemplate(t *testing.T) {
	testlevel.Long(t, "it compiles and runs another module several times")
	s := copyTemplate(t)
	if out, err := s.run("go test -count=1 -v ."); err != nil {
		t.Fatalf("%v\n%s", err, out)
	} else if !strings.Contains(out, "TestStore: pass, complete") {
		t.Errorf("the summary does not say that the template passed:\n%s", out)
	}
	store := readFile(t, filepath.Join(s.dir, "store.go"))
	described := regexp.MustCompile(`(?m)^(\t.*)\n\t// TO SEE IT FAIL with ([A-Za-z]+), replace the line above with: (.*)$`)
	edits := described.FindAllStringSubmatch(store, -1)
	if len(edits) != 1 {
		t.Fatalf("the template describes %d edits, want 1:\n%s", len(edits), store)
	}
	line, invariant, instead := edits[0][1], edits[0][2], edits[0][3]
	s.edit("store.go", line+"\n", "\t"+instead+"\n")
	out, err := s.run("go test -count=1 .")
	if err == nil {
		t.Fatalf("the test passed with %s instead of %s:\n%s", instead, line, out)
	}
	if !strings.Contains(out, "violated invariant "+invariant+": ") {
		t.Errorf("with %s instead of %s, the test did not report %s:\n%s", instead, line, invariant, out)
	}
}

// copyTemplate copies the template into a new module and renames its package.
func copyTemplate(t *testing.T) *userModule {
	t.Helper()
	files := map[string]string{}
	names, err := filepath.Glob(template + "/*")
	if err != nil || len(names) == 0 {
		t.Fatalf("%s: %q, %v", template, names, err)
	}
	for _, name := range names {
		text := readFile(t, name)
		if strings.Count(text, "\npackage template\n") != 1 && !strings.HasPrefix(text, "package template\n") {
			t.Fatalf("%s needs exactly one line \"package template\"", name)
		}
		files[filepath.Base(name)] = strings.Replace(text, "package template\n", "package shop\n", 1)
	}
	return newModule(t, files)
}

func TestProgramExitsWithVerdict(t *testing.T) {
	testlevel.Long(t, "it compiles and runs another module several times")
	s := newModule(t, map[string]string{
		"dedup.go":           readFile(t, "testdata/userstore/dedup.go"),
		"cmd/verify/main.go": readFile(t, "testdata/program/main.go"),
	})
	s.mustBuild("go build -o gate github.com/effectonce/effectonce/ci/gate")
	s.mustBuild("go build -o verify ./cmd/verify")
	s.expect("EFFECTONCE_PLANS=1 EFFECTONCE_OUT=few ./verify", 4, "dedup: inconclusive, ", "too little happened")
	s.expect("EFFECTONCE_SEED=first ./verify", 2, `EFFECTONCE_SEED is "first"`)
	s.expect("EFFECTONCE_OUT=runs ./verify", 0, "dedup: pass, ")
	s.expect("./gate -complete=false -require dedup -min-plans 100 runs", 0, "| `dedup` | `example.com/dedup/cmd/verify` | pass, ")
	s.expect("./gate -require dedup few", 4, "| `dedup` | `example.com/dedup/cmd/verify` | **inconclusive** |")

	s.breakStore()
	s.mustBuild("go build -o broken ./cmd/verify")
	s.expect("EFFECTONCE_OUT=wrong ./broken", 1, "dedup: violated, ", "violated invariant DoneStaysDone: ")
	s.expect("EFFECTONCE_OUT=wrong ./verify", 0, "dedup: pass, ") // a later pass does not cover the violation
	s.expect("./gate -complete=false -require dedup wrong", 1, "2 reports read; 1 pass, 1 violated.", "| `dedup` | `example.com/dedup/cmd/verify` | **violated** |", "violated invariant DoneStaysDone: ")
}

func (s *userModule) mustBuild(command string) {
	s.t.Helper()
	if out, err := s.run(command); err != nil {
		s.t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// expect runs a command and checks its exit code and parts of its output.
func (s *userModule) expect(command string, code int, output ...string) {
	s.t.Helper()
	out, err := s.run(command)
	got := 0
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		got = exit.ExitCode()
	} else if err != nil {
		s.t.Fatal(err)
	}
	if got != code {
		s.t.Errorf("%s: exit code %d, want %d\n%s", command, got, code, out)
	}
	for _, text := range output {
		if !strings.Contains(out, text) {
			s.t.Errorf("%s did not print %q:\n%s", command, text, out)
		}
	}
}
