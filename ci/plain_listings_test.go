package ci_test

import (
	"io/fs"
	"os"
	"regexp"
	"testing"
)

// Readers copy listings, so an option that restates a default would look necessary.
func TestListingsRestateNoDefault(t *testing.T) {
	restated := regexp.MustCompile(`scenarios\.(MustRun|Complete\(\)|SharedHandler|RecoversPanics|OtherUser)`)
	check := func(name, text string) {
		if found := restated.FindString(text); found != "" {
			t.Errorf("%s has %s, which a test does not need", name, found)
		}
	}
	for _, pattern := range []string{
		"README.md", "scenarios/manual/*.md", "ci/outside/testdata/userstore/*.go", "adapters/template/*.go",
		"scenarios/example_*_test.go", "scenarios/*test/example_test.go",
	} {
		names, err := fs.Glob(os.DirFS(root), pattern)
		if err != nil || names == nil {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, name := range names {
			check(name, readText(t, name))
		}
	}
	for _, file := range sources(t) {
		if file.test {
			continue
		}
		for _, listing := range docListings(t, file.name) {
			check(file.name, listing)
		}
	}
}
