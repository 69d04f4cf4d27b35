package ci_test

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const (
	module = "github.com/effectonce/effectonce"
	// These two hold helpers for tests. They are in the top layer, so only tests can import them.
	testHarness = module + "/scenarios/internal/fixture/testharness"
	testServers = module + "/scenarios/internal/fixture/testservers"
)

// listed is one package in the output of go list, without its test files.
type listed struct {
	ImportPath string
	Standard   bool
	Imports    []string
	Deps       []string
}

// drivers lists packages that a user must not have to compile to test a store.
func drivers() []string {
	return []string{
		"github.com/jackc/pgx/v5", "github.com/jackc/pgx/v5/pgconn", "github.com/jackc/pgx/v5/pgxpool",
		"github.com/redis/...", "github.com/alicebob/...", "github.com/go-sql-driver/...", "github.com/testcontainers/...", "github.com/moby/...",
		"github.com/docker/...", "github.com/twmb/...", "github.com/nats-io/...", "github.com/rabbitmq/...", "github.com/mattn/go-sqlite3",
	}
}

// Users copy the template. The plain loop checks the kit, so it must use no part of it.
func TestSomePackagesImportOnlyStandardLibrary(t *testing.T) {
	packages := list(t)
	for _, name := range []string{"adapters/template", "scenarios/internal/fixture/composed/plainloop"} {
		imports := packages[module+"/"+name].Imports
		isForeign := func(imported string) bool { return !packages[imported].Standard }
		if len(imports) == 0 || slices.ContainsFunc(imports, isForeign) {
			t.Errorf("%s imports %q", name, imports)
		}
	}
}

func TestCorePackagesNeedNoDatabaseDriver(t *testing.T) {
	packages := list(t)
	for _, name := range []string{"model", "checker", "chaos/broker", "chaos/proxy", "adapters", "scenarios"} {
		p := packages[module+"/"+name]
		if len(p.Deps) == 0 {
			t.Errorf("go list shows no dependencies of %s", name)
		}
		for _, d := range p.Deps {
			if slices.ContainsFunc(drivers(), func(pattern string) bool { return matches(pattern, d) }) {
				t.Errorf("%s depends on %s", name, d)
			}
		}
	}
	if !slices.Contains(packages[module+"/adapters/postgres"].Deps, "github.com/jackc/pgx/v5") {
		t.Error("go list does not show that adapters/postgres depends on pgx")
	}
}

func TestHandlerTestsNeedOnlyTheirOwnDriver(t *testing.T) {
	const (
		pgx       = "github.com/jackc/..."
		goRedis   = "github.com/redis/..."
		miniredis = "github.com/alicebob/..."
		mysql     = "github.com/go-sql-driver/..."
		franzGo   = "github.com/twmb/..."
		nats      = "github.com/nats-io/..."
	)
	packages := list(t)
	for name, own := range map[string]string{"pgtest": pgx, "redistest": goRedis, "mariadbtest": mysql, "kafkatest": franzGo, "natstest": nats} {
		deps := packages[module+"/scenarios/"+name].Deps
		for _, driver := range []string{pgx, goRedis, miniredis, mysql, franzGo, nats} {
			compiled := slices.ContainsFunc(deps, func(d string) bool { return matches(driver, d) })
			if compiled != (driver == own) {
				t.Errorf("scenarios/%s depends on %s: %v, want %v", name, driver, compiled, !compiled)
			}
		}
	}
}

func TestOnlyTestKitsImportTesting(t *testing.T) {
	for path, p := range list(t) {
		kit := path == module+"/scenarios" || path == testHarness || path == testServers || strings.HasPrefix(path, module+"/scenarios/") && strings.HasSuffix(path, "test") && !strings.Contains(path, "/internal/")
		if !inModule(path) || kit || path == module+"/scenarios/internal/store/fakeclock" { // synctest needs a test
			continue
		}
		for _, i := range p.Imports {
			if i == "testing" || strings.HasPrefix(i, "testing/") {
				t.Errorf("%s imports %s outside its tests", path, i)
			}
		}
	}
}

func TestOnlyOneFileImportsToxiproxy(t *testing.T) {
	var behind []string
	for _, f := range sources(t) {
		if f.test {
			continue
		}
		for _, i := range f.syntax.Imports {
			if strings.HasPrefix(i.Path.Value, `"github.com/Shopify/toxiproxy`) {
				behind = append(behind, f.name)
				break
			}
		}
	}
	if len(behind) != 1 || behind[0] != "chaos/proxy/toxiproxy.go" {
		t.Errorf("toxiproxy is imported by %v, want chaos/proxy/toxiproxy.go alone", behind)
	}
}

// Testcontainers takes a minute to compile. The other packages must not wait for it, not even their tests.
func TestOnlyDockerCommandNeedsTestcontainers(t *testing.T) {
	const leaf = module + "/adapters/backend/docker"
	slow := func(d string) bool { return matches("github.com/testcontainers/...", d) }
	for path, p := range list(t, "-test") {
		if inModule(path) && slices.ContainsFunc(p.Deps, slow) != strings.HasPrefix(path, leaf) {
			t.Errorf("%s: only %s may depend on testcontainers, and it must", path, leaf)
		}
	}
}

func inModule(path string) bool { return path == module || strings.HasPrefix(path, module+"/") }

func matches(pattern, path string) bool {
	if below, tree := strings.CutSuffix(pattern, "/..."); tree {
		return path == below || strings.HasPrefix(path, below+"/")
	}
	return path == pattern
}

func list(t *testing.T, flags ...string) map[string]listed {
	t.Helper()
	args := slices.Concat([]string{"list", "-deps", "-json=ImportPath,Standard,Imports,Deps"}, flags, []string{"./..."})
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = root
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, complaints.String())
	}
	packages := map[string]listed{}
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listed
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatal(err)
		}
		packages[p.ImportPath] = p
	}
}
