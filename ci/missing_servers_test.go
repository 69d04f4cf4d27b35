package ci_test

import (
	"go/build"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

const (
	findsServers = "adapters/backend/internal/server"
	allowsSkips  = "ci/testlevel"
	// onlyReadsNames compares the names of the variables, and asks for no server.
	onlyReadsNames = "scenarios/internal/config"
)

// The README's commands must pass on a machine without servers. The sources include the nested modules.
func TestOwnTestsMaySkipWithoutServer(t *testing.T) {
	for _, system := range []string{"linux", "darwin", "windows"} {
		ofCode, ofTests := importsOn(t, system)
		withServer := 0
		for folder, imports := range ofTests {
			linked := linkedPackages(ofCode, append(imports, folder))
			if !linked[findsServers] || folder == onlyReadsNames {
				continue
			}
			withServer++
			if !linked[allowsSkips] {
				t.Errorf("on %s, the tests of %s fail without a server; import %s in one of them", system, folder, allowsSkips)
			}
		}
		if withServer < 20 {
			t.Errorf("on %s, only %d packages can ask for a server; the search is broken", system, withServer)
		}
	}
}

func TestUsersNeverInheritSkips(t *testing.T) {
	ofCode, _ := importsOn(t, "linux")
	for folder, imports := range ofCode {
		isFixture := strings.HasPrefix(folder, "scenarios/internal/fixture/")
		if !isFixture && linkedPackages(ofCode, imports)[allowsSkips] {
			t.Errorf("%s depends on %s, so a user's test would skip without its server", folder, allowsSkips)
		}
	}
}

// importsOn returns the packages of the kit that the files of each folder import on an operating system.
func importsOn(t *testing.T, system string) (ofCode, ofTests map[string][]string) {
	t.Helper()
	target := build.Default
	target.GOOS = system
	ofCode = map[string][]string{}
	ofTests = map[string][]string{}
	for _, file := range sources(t) {
		folder := path.Dir(file.name)
		isCompiled, err := target.MatchFile(filepath.Join(root, folder), path.Base(file.name))
		if err != nil {
			t.Fatal(err)
		}
		if !isCompiled {
			continue
		}
		imports := ofCode
		if file.test {
			imports = ofTests
		}
		for _, spec := range file.syntax.Imports {
			name := strings.Trim(spec.Path.Value, `"`)
			imports[folder] = append(imports[folder], strings.TrimPrefix(name, "github.com/effectonce/effectonce/"))
		}
	}
	return ofCode, ofTests
}

// linkedPackages returns these packages, and all that they depend on.
func linkedPackages(imports map[string][]string, roots []string) map[string]bool {
	linked := map[string]bool{}
	var visit func(names []string)
	visit = func(names []string) {
		for _, name := range names {
			if !linked[name] {
				linked[name] = true
				visit(imports[name])
			}
		}
	}
	visit(roots)
	return linked
}
