package outside_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The listings come from git, and must do on today's kit what their pages say.
func TestListingsOfRelease(t *testing.T) {
	testlevel.Long(t, "it compiles and runs the listings of the release")
	t.Parallel()
	tree := treeOfRelease(t)
	for _, p := range programs() {
		t.Run(p.name, func(t *testing.T) {
			s, tests := p.checkOut(t, tree)
			s.env = append(s.env, p.settings...)
			if p.pythonModules != "" {
				s.usePython(p.pythonModules)
			}
			for _, test := range slices.Sorted(maps.Keys(p.wrong)) {
				s.wantFailure(test, p.wrong[test])
			}
			if p.fixedBy == "" {
				tests = slices.DeleteFunc(tests, func(test string) bool { return p.wrong[test] != "" })
			} else {
				page := readFile(t, filepath.Join(tree, p.pages[0]))
				s.applyDiff(p.fixedBy, blocks(t, page, "diff", 1)[0])
			}
			s.applyExceptions(p)
			if len(tests) == 0 {
				return
			}
			s.env = append(s.env, "runs="+filepath.Join(s.dir, "runs"))
			s.mustPassOrSkip(`EFFECTONCE_OUT="$runs" `+commandFor(tests...), "ok")
			if p.gate != "" {
				s.expect(gateOf(t, filepath.Join(tree, p.gate)), 0, "# effectonce: pass")
			}
		})
	}
}

func TestExceptionsAreOnUpgradePage(t *testing.T) {
	page := readFile(t, "../UPGRADING.md")
	for _, e := range exceptions() {
		if e.row == "" || !strings.Contains(page, "\n| "+e.row) {
			t.Errorf("%s: the page has no row %q", e.test, e.row)
		}
		if e.failure == "" || e.before == "" {
			t.Errorf("%s needs its failure and an edit", e.test)
		}
		if !slices.ContainsFunc(programs(), func(p program) bool { return p.name == e.program }) {
			t.Errorf("%s: there is no program %q", e.test, e.program)
		}
	}
}

func TestEachReleasedListingHasProgram(t *testing.T) {
	testlevel.CI(t, "it checks out the release")
	var used []string
	for _, p := range programs() {
		used = append(used, p.pages...)
	}
	wholeFile := regexp.MustCompile(listing)
	for page, text := range filesBelow(t, treeOfRelease(t), ".md") {
		if wholeFile.MatchString(text) && !slices.Contains(used, page) {
			t.Errorf("no program has the listings of %s", page)
		}
	}
}

func commandFor(tests ...string) string {
	return "go test -count=1 -v -timeout=0 -run '^(" + strings.Join(tests, "|") + ")$' ./..."
}

// wantFailure runs one test of the module. Its output must match the pattern.
func (s *userModule) wantFailure(test, pattern string) {
	s.t.Helper()
	out, err := s.run(commandFor(test))
	if lacksServer(out) {
		s.t.Skip(out)
	}
	if err == nil || !regexp.MustCompile(pattern).MatchString(out) {
		s.t.Fatalf("%s must fail with %q: %v\n%s", test, pattern, err, out)
	}
}

// applyExceptions checks that each excepted test of the program fails as stated, and then makes its edit.
func (s *userModule) applyExceptions(p program) {
	s.t.Helper()
	for _, e := range exceptions() {
		if e.program == p.name {
			s.wantFailure(e.test, e.failure)
			s.edit(e.file, e.before, e.after)
		}
	}
}

// usePython gives the module the system's Python, for which .ci/run installs these modules.
func (s *userModule) usePython(modules string) {
	s.t.Helper()
	if exec.Command("/usr/bin/python3", "-c", "import "+modules).Run() != nil {
		s.t.Skipf("/usr/bin/python3 lacks one of %s; .ci/run installs them; then add -count=1", modules)
	}
	goTool, err := exec.LookPath("go")
	if err != nil {
		s.t.Fatal(err)
	}
	s.env = append(s.env, "PATH="+filepath.Dir(goTool)+":/usr/bin:"+os.Getenv("PATH"))
}
