package testrun

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
)

// go test runs each package in its own folder. A relative folder for the reports has to be the same one for all of them.
func TestRelativeOutCountsFromModule(t *testing.T) {
	root := t.TempDir()
	below := filepath.Join(root, "a", "b")
	if err := os.MkdirAll(below, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "go.mod"), []byte("// a comment\nmodule \"example.com/shop\" // another one\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Chdir(below)
	absolute := filepath.Join(root, "elsewhere")
	for _, c := range []struct {
		out    string
		inTest bool
		want   string
	}{{"runs", true, filepath.Join(root, "runs")}, {"runs", false, filepath.Join(below, "runs")}, {absolute, true, absolute}, {"", true, ""}} {
		out, _, err := Locate(c.out, c.inTest)
		if err != nil || out != c.want {
			t.Errorf("%q, in a test %v: %q, %v, want %q", c.out, c.inTest, out, err, c.want)
		}
	}
	for _, c := range []struct {
		built  string
		inTest bool
		want   string
	}{
		{"example.com/shop/a/b.test", true, "example.com/shop/a/b"},
		{"command-line-arguments.test", true, "example.com/shop/a/b"}, // go test some_test.go
		{"example.com/shop/cmd/verify", false, "example.com/shop/cmd/verify"},
		{"", true, "github.com/effectonce/effectonce/adapters/testrun"}, // the program does not say how it was built
	} {
		if found := packageOf(&debug.BuildInfo{Path: c.built}, c.inTest, below); found != c.want {
			t.Errorf("%q: package %q, want %q", c.built, found, c.want)
		}
	}
}
