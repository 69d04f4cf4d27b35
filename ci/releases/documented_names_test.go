package releases_test

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// Each line of the list has a package, and a name or a Type.Member that the release's user docs show or lead to.
func TestDocumentedNamesExist(t *testing.T) {
	testlevel.CI(t, "it compiles each public package")
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(importPath string) (io.ReadCloser, error) {
		file, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", importPath).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	})
	for line := range strings.Lines(stored(t, "baccaebc/documented_names.txt")) {
		folder, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		pkg, err := packages.Import("github.com/effectonce/effectonce/" + folder)
		if err != nil {
			t.Fatalf("package %s: %v", folder, err)
		}
		if !hasName(pkg, name) {
			t.Errorf("package %s lacks %s, which the release has documented", folder, name)
		}
	}
}

func hasName(pkg *types.Package, name string) bool {
	top, member, isMember := strings.Cut(name, ".")
	object := pkg.Scope().Lookup(top)
	if object != nil && isMember {
		const withPointerMethods = true
		object, _, _ = types.LookupFieldOrMethod(object.Type(), withPointerMethods, pkg, member)
	}
	return object != nil
}
