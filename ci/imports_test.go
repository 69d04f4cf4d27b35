package ci_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	module = "github.com/effectonce/effectonce"
	// These two hold helpers for tests. No import rule allows them, so that only tests can import them.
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

// importRule lists the packages outside the standard library that a package may import directly. A name that ends in
// "/..." includes all packages below it.
type importRule struct {
	path string // relative to the module
	may  []string
}

func importRules() []importRule {
	const (
		pgx       = "github.com/jackc/pgx/v5/..."
		goRedis   = "github.com/redis/go-redis/v9/..."
		toxiproxy = "github.com/Shopify/toxiproxy/v2/..."
		franzGo   = "github.com/twmb/franz-go/..."
		nats      = "github.com/nats-io/..."
		amqp      = "github.com/rabbitmq/amqp091-go"
		errgroup  = "golang.org/x/sync/errgroup"
	)
	own := func(packages ...string) []string {
		for i := range packages {
			packages[i] = module + "/" + packages[i]
		}
		return packages
	}
	// engine allows model, and each name as a package of the engine if there is one, else as one of the module.
	engine := func(packages ...string) []string {
		for i, name := range packages {
			for _, group := range []string{"", "engine/", "store/", "delivery/", "output/"} {
				if _, err := os.Stat(filepath.Join(root, "scenarios", "internal", group, name)); err == nil {
					packages[i] = "scenarios/internal/" + group + name
				}
			}
		}
		return own(append(packages, "model")...)
	}
	return []importRule{
		{"model/textfile", nil},
		{"model", own("model/textfile")},
		{"checker/internal/wording", own("model")},
		{"checker/internal/messagelog", own("model", "checker/internal/wording")},
		{"checker/internal/tell", own("model", "checker/internal/wording", "checker/internal/messagelog")},
		{"checker/internal/advise", own("model", "checker/internal/wording", "checker/internal/messagelog", "checker/internal/tell")},
		{"checker/report", own("model", "checker/internal/wording", "checker/internal/messagelog", "checker/internal/tell")},
		{"checker/stores", append(own("model", "checker/report", "checker/internal/wording", "checker/internal/tell"), "github.com/anishathalye/porcupine")},
		{"checker/internal/deliveries", own("model", "checker/report", "checker/internal/...")},
		{"checker", own("model", "checker/report", "checker/stores", "checker/internal/deliveries", "checker/internal/messagelog")},
		{"checker/inputfile", own("model/textfile")},
		{"checker/page", own("checker", "checker/internal/wording", "model")},
		{"chaos", own("chaos/broker", "chaos/proxy")},
		{"chaos/broker", own("model")},
		{"chaos/internal/pgpool", own("chaos/internal/wire")},
		{"chaos/internal/wire", nil},
		{"chaos/shortage", nil},
		{"chaos/kafka", append(own("chaos/shortage"), franzGo)},
		{"chaos/nats", append(own("chaos/shortage"), nats)},
		{"chaos/rabbit", append(own("chaos/shortage"), amqp)},
		{"chaos/proxy", append(own("chaos/internal/...", "chaos/shortage"), toxiproxy)},
		{"adapters", own("model", "adapters/namespaces", "adapters/internal/storefuncs", "adapters/internal/storeprobe", "adapters/internal/storehandle")},
		{"adapters/internal/storefuncs", own("model")},
		{"adapters/internal/storeprobe", own("model", "adapters/internal/storefuncs")},
		{"adapters/internal/storehandle", own("model", "adapters/internal/storefuncs", "adapters/internal/storeprobe")},
		{"adapters/namespaces", nil},
		{"adapters/testrun", nil},
		{"adapters/internal/connstring", nil},
		{"adapters/internal/redisoptions", []string{goRedis}},
		{"adapters/internal/claimtrace", nil},
		{"adapters/internal/rediseviction", []string{goRedis}},
		{"adapters/memory", own("model", "adapters/internal/claimtrace")},
		{"adapters/template", nil}, // users copy this folder, so it imports only the standard library
		{"adapters/consume", own("model", "adapters/internal/claimtrace")},
		{"adapters/postgres", append(own("adapters", "adapters/internal/claimtrace", "adapters/internal/connstring", "model"), pgx)},
		{"adapters/redis", append(own("adapters", "adapters/internal/claimtrace", "adapters/internal/rediseviction", "adapters/internal/connstring", "adapters/internal/redisoptions", "model"), goRedis)},
		{"adapters/redisttl", append(own("model", "adapters/internal/rediseviction", "adapters/redis"), goRedis)},
		{"adapters/backend", append(own("adapters/backend/internal/server", "adapters/backend/pgserver", "adapters/backend/redisserver", "adapters/backend/mariadbserver"),
			"github.com/alicebob/miniredis/v2")},
		{"adapters/backend/internal/server", own("adapters", "chaos/shortage", "adapters/testrun", "adapters/internal/connstring", "adapters/backend/internal/dockerprotocol")},
		{"adapters/backend/pgserver", append(own("adapters", "adapters/backend/internal/server", "adapters/internal/connstring", "adapters/namespaces"), pgx)},
		{"adapters/backend/redisserver", append(own("adapters/backend/internal/server", "adapters/internal/connstring", "adapters/internal/redisoptions", "adapters/namespaces"), goRedis)},
		{"adapters/backend/mariadbserver", own("adapters/internal/connstring", "adapters/backend/internal/server", "adapters/namespaces")}, // the user's program imports the driver
		{"adapters/backend/rabbitserver", append(own("adapters/backend/internal/server"), amqp)},
		{"adapters/backend/internal/dockerprotocol", nil},
		// The API of testcontainers needs types from moby and containerd. It reads its own settings with the last one.
		{"adapters/backend/docker", append(own("adapters/backend/internal/dockerprotocol", "adapters/backend/internal/server"), pgx, "github.com/go-sql-driver/mysql", "github.com/testcontainers/testcontainers-go/...",
			"github.com/moby/moby/...", "github.com/containerd/errdefs", "github.com/magiconair/properties")},
		{"adapters/growth", append(own("model", "adapters/postgres", "adapters/examples/tablegrowth"), pgx)},
		{"adapters/examples/tablegrowth", append(own("model", "adapters/postgres"), pgx, "github.com/bits-and-blooms/bloom/v3")},

		// The engine behind scenarios. Each package may import only packages above it.
		{"scenarios/internal/engine/goexit", nil},
		{"scenarios/internal/engine/activity", nil},
		{"scenarios/internal/engine/callsite", nil},
		{"scenarios/internal/engine/reuse", nil},
		{"scenarios/internal/engine/note", own("checker")},
		{"scenarios/internal/engine/rows", engine("plan")},
		{"scenarios/internal/engine/zones", own("scenarios/internal/engine/note", "adapters", "checker", "chaos/proxy")},
		{"scenarios/internal/engine/findings", own("checker")},
		{"scenarios/internal/engine/runfolder", own("adapters/testrun")},
		{"scenarios/internal/engine/secrets", nil},
		{"scenarios/internal/engine/interference", own("scenarios/internal/engine/note", "checker", "chaos/shortage")},
		{"scenarios/internal/engine/timeout", engine("goexit")},
		{"scenarios/internal/engine/intime", engine("checker", "timeout")},
		{"scenarios/internal/plan", own("model", "model/textfile", "chaos/proxy")},
		{"scenarios/internal/engine/statement", own("chaos/proxy")},
		{"scenarios/internal/engine/instance", engine("zones", "callsite", "statement", "adapters", "chaos/proxy", "goexit", "timeout", "plan")},
		{"scenarios/internal/engine/child", append(engine("instance", "interference", "activity", "secrets", "timeout"), "golang.org/x/sys/unix")},
		{"scenarios/internal/engine/search", engine("note", "statement", "checker", "chaos/proxy", "plan", "instance")},
		{"scenarios/internal/delivery/observe", engine("note", "checker", "callsite", "statement", "adapters", "envelope", "scenarios/internal/database/ageing", "timeout", "plan", "instance")},
		{"scenarios/internal/output/keptplan", engine("checker/inputfile", "adapters/testrun", "secrets", "plan")},
		{"scenarios/internal/store/target", engine("adapters", "plan")},
		{"scenarios/internal/store/generate", append(engine("plan", "target"), "pgregory.net/rapid")},
		{"scenarios/internal/store/handwritten", engine("checker", "plan", "target", "generate")},
		{"scenarios/internal/store/worker", append(engine("interference", "callsite", "secrets", "adapters", "goexit", "timeout", "plan", "target"), "golang.org/x/sys/unix")},
		{"scenarios/internal/store/sandbox", engine("checker", "adapters", "adapters/namespaces", "secrets", "chaos/proxy", "goexit", "runfolder", "timeout", "plan", "target", "worker")},
		{"scenarios/internal/store/harm", engine("rows", "checker", "plan")},
		{"scenarios/internal/store/flood", engine()},
		{"scenarios/internal/store/fakeclock", nil},
		{"scenarios/internal/store/run", engine("callsite", "statement", "flood", "secrets", "adapters", "instance", "search", "chaos/proxy", "checker", "goexit", "timeout", "plan", "target", "worker", "sandbox")},
		{"scenarios/internal/store/chaostier", engine("chaos/...", "goexit", "timeout", "plan", "worker", "sandbox", "run")},
		{"scenarios/internal/engine/shrink", engine("plan")},
		{"scenarios/internal/store/diagnose", engine("intime", "checker", "plan", "shrink", "run")},
		{"scenarios/internal/config", engine("intime", "adapters", "adapters/testrun", "checker/inputfile", "runfolder", "plan")},
		{"scenarios/internal/store/probe", append(engine("timeout", "plan", "target", "generate", "worker", "sandbox", "config"), "golang.org/x/sys/unix")},
		{"scenarios/internal/store/campaign", append(engine("intime", "note", "zones", "rows", "harm", "findings", "reuse", "callsite", "statement", "adapters", "chaos/proxy", "instance", "search", "secrets", "checker", "goexit", "timeout", "plan", "target", "generate", "handwritten", "worker", "sandbox", "run",
			"chaostier", "diagnose", "keptplan", "config", "probe"), errgroup)},
		{"scenarios/internal/output/report", engine("note", "adapters/testrun", "checker", "checker/page", "runfolder", "keptplan", "plan", "config")},
		{"scenarios/internal/experiment", append(engine("checker", "goexit", "runfolder", "plan", "target", "generate", "sandbox", "run", "config", "campaign"), errgroup)},
		{"scenarios/internal/selfcheck", append(engine("adapters", "checker", "handlertest", "looptest", "plan", "target", "generate", "config", "campaign"), errgroup)},
		{"scenarios/internal/delivery/envelope", nil},
		{"scenarios/internal/delivery/solo", engine("adapters", "goexit", "timeout")},
		{"scenarios/internal/delivery/playscenes", append(engine("intime", "note", "rows", "findings", "callsite", "activity", "instance", "secrets", "observe", "search", "shrink", "checker", "timeout", "plan", "keptplan", "config"), errgroup)},
		{"scenarios/internal/delivery/rig", append(engine("rows", "intime", "note", "zones", "reuse", "callsite", "activity", "statement", "scenarios/internal/database/ageing", "chaos/proxy", "interference", "secrets", "adapters", "adapters/namespaces", "checker", "instance", "observe", "timeout", "plan", "playscenes", "config"), "golang.org/x/sync/semaphore")},
		{"scenarios/internal/delivery/jobs", engine("rows", "note", "activity", "statement", "envelope", "instance", "search", "observe", "adapters", "chaos/proxy", "timeout", "plan", "playscenes", "rig")},
		{"scenarios/internal/delivery/handlertest", append(engine("rows", "intime", "note", "callsite", "jobs", "activity", "statement", "solo", "envelope", "scenarios/internal/database/ageing", "reuse", "instance", "search", "observe", "adapters", "chaos/proxy", "checker", "goexit", "timeout", "plan", "playscenes", "rig", "config"), errgroup, "pgregory.net/rapid")},
		{"scenarios/internal/delivery/looptest", append(engine("rows", "intime", "note", "statement", "handlertest", "solo", "envelope", "adapters", "chaos/proxy", "checker", "instance", "observe", "goexit", "timeout", "plan", "playscenes", "rig", "config"), errgroup, "pgregory.net/rapid")},
		{"scenarios/internal/delivery/relaytest", append(engine("rows", "note", "adapters", "chaos/proxy", "checker", "envelope", "instance", "observe", "goexit", "timeout", "plan", "playscenes", "rig", "config"), "pgregory.net/rapid")},
		{"scenarios", engine("zones", "note", "model/textfile", "adapters/testrun", "activity", "playscenes", "interference", "relaytest", "chaos/proxy", "checker/inputfile", "secrets", "adapters", "checker", "goexit", "plan", "target", "worker", "config", "campaign", "report", "experiment", "handlertest", "looptest", "selfcheck", "fakeclock")},

		// Tests of a handler, one package for each server.
		{"scenarios/internal/database/...", own("model/textfile")},
		{"scenarios/internal/address", engine("interference", "scenarios")},
		{"scenarios/internal/database/sqlscript", engine("model/textfile", "interference", "secrets")},
		{"scenarios/internal/database/redisguard", append(engine("chaos/shortage", "adapters/namespaces", "interference"), goRedis)},
		{"scenarios/internal/database/sqlite", append(engine("chaos/shortage", "callsite", "scenarios/internal/database/sqlscript"), pgx)},
		{"scenarios/sqlitetest", engine("chaos/shortage", "instance", "interference", "adapters", "scenarios/internal/database/...")}, // the user's test imports the driver
		{"scenarios/pgtest", append(engine("zones", "chaos/shortage", "callsite", "instance", "interference", "secrets", "adapters", "adapters/namespaces", "address", "scenarios/internal/database/...", "adapters/backend/pgserver", "model", "scenarios"), pgx)},
		{"scenarios/kafkatest", engine("solo", "interference", "adapters", "chaos/kafka", "model", "scenarios")},
		{"scenarios/natstest", append(engine("solo", "interference", "adapters", "chaos/nats", "model", "scenarios"), nats)},
		{"scenarios/rabbittest", append(engine("interference", "secrets", "adapters", "adapters/backend/rabbitserver", "chaos/rabbit", "model", "scenarios"), amqp)},
		{"scenarios/redistest", append(engine("chaos/shortage", "timeout", "interference", "instance", "secrets", "adapters", "scenarios/internal/database/...", "adapters/backend/redisserver", "adapters/redis", "scenarios"), goRedis)},
		{"scenarios/processtest", engine("child", "secrets", "scenarios", "scenarios/internal/address")},
		{"scenarios/providertest", engine("scenarios", "observe", "secrets")},
		{"scenarios/mariadbtest", append(engine("chaos/shortage", "callsite", "instance", "interference", "secrets", "adapters", "adapters/namespaces", "address", "scenarios/internal/database/...", "adapters/backend/mariadbserver", "model", "scenarios"), "github.com/go-sql-driver/mysql")},
		{"scenarios/demo", own("checker", "scenarios")},

		// Stores for tests only.
		{"adapters/broken", append(own("model", "adapters"), pgx, goRedis)},
		{"adapters/broken/siblings/...", own("model", "adapters")},
		{"scenarios/internal/fixture/broken", nil},
		{"scenarios/internal/fixture/broken/onserver", append(own("model", "adapters/broken"), goRedis)},
		{"scenarios/internal/fixture/composed", nil},
		{"scenarios/internal/fixture/composed/plainloop", nil}, // it checks the kit, so it must use no part of it
		{"scenarios/internal/fixture/correct/...", own("model", "adapters")},
		{"scenarios/internal/fixture/spellings", nil},
		{"scenarios/internal/fixture/testharness", own("model", "checker", "ci/testlevel", "scenarios/internal/engine/note", "adapters", "adapters/namespaces", "adapters/memory", "scenarios", "scenarios/internal/config", "adapters/broken")},
		{"scenarios/internal/fixture/testservers", append(own("model", "adapters/..."), pgx)},
		{"scenarios/internal/fixture/examples", own("scenarios/internal/config")},
		{"scenarios/internal/fixture/observed", nil},
		{"scenarios/internal/fixture/frameworks", nil},
		{"scenarios/internal/fixture/handlers", nil},
		{"scenarios/internal/fixture/wrappers", nil},
		{"scenarios/internal/fixture/middlewares", nil},
		{"scenarios/internal/fixture/places", nil},
		{"scenarios/internal/fixture/tables", nil},
		{"scenarios/internal/fixture/shapes", nil},
		{"scenarios/internal/fixture/transitions", nil},
		{"scenarios/internal/fixture/loops", nil},
		{"scenarios/internal/fixture/programs", nil},
		{"scenarios/internal/fixture/containers", nil},
		{"scenarios/internal/fixture/shipped", nil},
		{"scenarios/internal/fixture/skips", nil},
		{"scenarios/internal/fixture/workerprocess", nil},
		{"scenarios/internal/fixture/encrypted", nil},
		{"ci/...", own("checker/inputfile", "model", "model/textfile", "checker", "ci/...")},
	}
}

// drivers lists packages that a user must not have to compile to test a store.
func drivers() []string {
	return []string{
		"github.com/jackc/pgx/v5", "github.com/jackc/pgx/v5/pgconn", "github.com/jackc/pgx/v5/pgxpool",
		"github.com/redis/...", "github.com/alicebob/...", "github.com/go-sql-driver/...", "github.com/testcontainers/...", "github.com/moby/...",
		"github.com/docker/...", "github.com/twmb/...", "github.com/nats-io/...",
	}
}

func TestPackagesImportOnlyAllowedPackages(t *testing.T) {
	packages := list(t)
	for path, p := range packages {
		if !inModule(path) {
			continue
		}
		if err := allowed(p, packages, importRules()); err != nil {
			t.Error(err)
		}
	}
	if packages[module+"/scenarios"].ImportPath == "" {
		t.Error("go list does not list the package scenarios")
	}
}

func TestForbiddenImportIsFound(t *testing.T) {
	std := map[string]listed{"fmt": {ImportPath: "fmt", Standard: true}}
	for _, c := range []struct {
		p    listed
		want string
	}{
		{listed{ImportPath: module + "/model", Imports: []string{"fmt"}}, ""},
		{listed{ImportPath: module + "/model", Imports: []string{module + "/checker"}}, "imports"},
		{listed{ImportPath: module + "/checker", Imports: []string{module + "/chaos/broker"}}, "imports"},
		{listed{ImportPath: module + "/scenarios", Imports: []string{module + "/adapters/memory"}}, "imports"},
		{listed{ImportPath: module + "/chaos/proxy", Imports: []string{"github.com/jackc/pgx/v5/pgconn"}}, "imports"},
		{listed{ImportPath: module + "/adapters/backend", Imports: []string{"github.com/testcontainers/testcontainers-go"}}, "imports"},
		{listed{ImportPath: module + "/adapters/backend", Imports: []string{"github.com/go-sql-driver/mysql"}}, "imports"},
		{listed{ImportPath: module + "/unknown"}, "no import rule"},
	} {
		err := allowed(c.p, std, importRules())
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s importing %v: %v, want %q", c.p.ImportPath, c.p.Imports, err, c.want)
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

func TestOnlyTestsImportBrokenStores(t *testing.T) {
	broken := module + "/adapters/broken"
	for path, p := range list(t) {
		if !inModule(path) || strings.HasPrefix(path, module+"/scenarios/internal/fixture/") || path == broken || strings.HasPrefix(path, broken+"/") {
			continue
		}
		if slices.ContainsFunc(p.Deps, func(d string) bool { return d == broken || strings.HasPrefix(d, broken+"/") }) {
			t.Errorf("%s depends on the broken stores outside its tests", path)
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

// allowed checks the imports of one package. The rule with the longest matching path applies.
func allowed(p listed, packages map[string]listed, rules []importRule) error {
	var rule *importRule
	for i := range rules {
		if matches(module+"/"+rules[i].path, p.ImportPath) && (rule == nil || len(rules[i].path) > len(rule.path)) {
			rule = &rules[i]
		}
	}
	if rule == nil {
		return fmt.Errorf("%s has no import rule; add one to ci/imports_test.go", p.ImportPath)
	}
	var err error
	for _, i := range p.Imports {
		if packages[i].Standard || slices.ContainsFunc(rule.may, func(pattern string) bool { return matches(pattern, i) }) {
			continue
		}
		err = errors.Join(err, fmt.Errorf("%s imports %s, but its import rule does not allow that", p.ImportPath, i))
	}
	return err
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
