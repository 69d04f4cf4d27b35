package outside_test

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// release is the commit whose user docs are promised to keep working.
const release = "baccaebc"

// treeOfRelease unpacks the release.
func treeOfRelease(t testing.TB) (dir string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", release).CombinedOutput(); err != nil {
		t.Skipf("this test needs the repository's history (git fetch --unshallow): %v %s", err, out)
	}
	dir = t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", `git -C ../.. archive "$0" | tar x -C "$1"`, release, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// filesIn reads the program's files from the release, and lists its tests.
func (p program) filesIn(t testing.TB, tree string) (files map[string]string, tests []string) {
	files = map[string]string{}
	for _, page := range p.pages {
		for name, text := range shownFiles(t, filepath.Join(tree, page)) {
			files[path.Join(p.folder, name)] = text
		}
	}
	for name, source := range p.linked {
		files[name] = readFile(t, filepath.Join(tree, source))
	}
	if p.only != nil {
		return files, p.only
	}
	testFunction := regexp.MustCompile(`(?m)^func (Test\w+)\(t `)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, found := range testFunction.FindAllStringSubmatch(files[name], -1) {
			tests = append(tests, found[1])
		}
	}
	return files, tests
}

// checkOut makes a module of the program.
func (p program) checkOut(t *testing.T, tree string) (s *userModule, tests []string) {
	files, tests := p.filesIn(t, tree)
	s = newModule(t, files)
	s.useServersOfCaller()
	s.env = append(s.env, "EFFECTONCE_SEED=1", "EFFECTONCE_KEEP=0")
	return s, tests
}

// gateOf returns the gate's command on a page of the release. It reads the reports in $runs.
func gateOf(t *testing.T, page string) string {
	t.Helper()
	command := regexp.MustCompile(`(?m)^go tool gate .*$`).FindString(readFile(t, page))
	if command == "" {
		t.Fatalf("%s does not show how to run the gate", page)
	}
	return command
}

func filesBelow(t testing.TB, dir, suffix string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(name, suffix) {
			files[name] = readFile(t, filepath.Join(dir, name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
