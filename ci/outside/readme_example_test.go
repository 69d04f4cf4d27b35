package outside_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// These tests put the files that the README and the manual show into a new module. The files that a page only links to
// are in testdata/userstore.

const manual = "../../scenarios/manual/"

// The tests of a handler and a loop must pass, also at the gate of ci.md. After the edits that their pages propose, each must fail.
func TestReadmeHandlers(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	files := []string{"orders.go", "emails_test.go", "consumer_test.go"}
	s := newReadmeModule(t, append(files, "orders_test.go")...)
	s.useServersOfCaller()
	pages := readFile(t, manual+"handler.md") + readFile(t, manual+"loop.md")
	gate := shownCommands(t, readFile(t, manual+"ci.md"), "runs=")
	out, err := s.run("set -e; export GOFLAGS=\"$GOFLAGS -v\"\n" + gate + "\ncp -R \"$runs\" copied")
	if lacksServer(out) {
		t.Skip(out)
	}
	if err != nil || !strings.Contains(out, "3 reports read; 3 pass.") {
		t.Fatalf("%v\n%s", err, out)
	}
	if reports, err := filepath.Glob(filepath.Join(s.dir, "copied", "*", "*", "*", "*", "report.html")); err != nil || len(reports) != len(files) {
		t.Errorf("the run has left the pages %q, %v; want one for each pass", reports, err)
	}
	s.write("broken_test.go", "func broken(")
	s.expect(gate, 2, `"TestOrders" has no report`) // the pass above must not count again
	s.mustBuild("rm broken_test.go")

	edits := regexp.MustCompile("To see it fail, write `(.+?)` instead of `(.+?)`").FindAllStringSubmatch(pages, -1)
	if len(edits) != len(files) {
		t.Fatalf("the pages propose %d edits, want one for each test", len(edits))
	}
	for i, edit := range edits {
		s.edit(files[i], edit[2], edit[1])
	}
	out, err = s.run("go test -count=1 .")
	if err == nil || strings.Count(out, " 1) LOST when ") != len(edits) {
		t.Errorf("after the edits %q, want a lost message in each test:\n%s", edits, out)
	}
	out = strings.Join(strings.Fields(out), " ")
	for _, want := range []string{"[committed: another connection sent it, outside tx1]", "Fix: Send that statement through the transaction"} {
		if !strings.Contains(out, want) {
			t.Errorf("the failure of the handler lacks %q:\n%s", want, out)
		}
	}
	if strings.Count(out, "Fix: ") < len(edits) {
		t.Errorf("want a remedy in each failure:\n%s", out)
	}
}

// The README says why its store fails, what the failure offers, and how the store passes its test and the gate.
func TestReadmeStore(t *testing.T) {
	testlevel.CI(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "lock_test.go")
	s.useServersOfCaller()
	out, err := s.run("EFFECTONCE_SEED=1 go test -count=1 -run '^TestLock$' .")
	if lacksServer(out) {
		t.Skip(out)
	}
	if err == nil {
		t.Fatalf("the store passed:\n%s", out)
	}
	for _, want := range []string{"violated invariant StaleClaimRefused", "Fix: ", "scenarios.Accept(scenarios.LateWorker, "} {
		if !strings.Contains(out, want) {
			t.Errorf("the failure lacks %q:\n%s", want, out)
		}
	}

	s.edit("lock_test.go", "func TestLock(", "func failingLock(")
	s.expect("export EFFECTONCE_BUDGET=1s EFFECTONCE_COMPLETE=1\n"+gateRecipe(t, "TestLockWithToken"), 0,
		"TestLockWithToken: pass, complete", "No message was lost", "# effectonce: pass")
}

func TestPostgresStorePassesGate(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "postgres.go", "postgres_test.go")
	s.useServersOfCaller()
	out := s.mustPassOrSkip(gateRecipe(t, "TestPostgres"), "# effectonce: pass")
	wantExcerpt(t, out, "TestPostgres: pass, complete … No message was lost")

	s.edit("postgres.go", "where done_at < $1", "where done_at is null or done_at < $1") // Prune deletes live claims
	s.expect("go test -count=1 -failfast .", 1, "violated invariant ", "Prune")
}

// TestInstallation runs the workflow on this store, but takes much longer.
func TestStoreWithRecordsPassesGate(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "dedup.go", "dedup_test.go")
	s.expect(gateRecipe(t, "dedup"), 0, "# effectonce: pass")
}

// gateRecipe returns the README's commands for the gate, with another required test.
func gateRecipe(t *testing.T, test string) string {
	t.Helper()
	commands := shownCommands(t, readFile(t, "../../README.md"), "runs=")
	commands = regexp.MustCompile(`-require \w+`).ReplaceAllString(commands, "-require "+test)
	return `set -e; export GOFLAGS="$GOFLAGS -v"` + "\n" + commands
}

// Some pages show only a part of a file that these tests run.
func TestExcerptsMatchTheirFiles(t *testing.T) {
	for _, c := range []struct{ page, heading, file string }{
		{"../../README.md", "## Test a store", "testdata/userstore/lock_test.go"},
		{"store.md", "## SQLite", "../backends/manual_test.go"},
		{"store.md", "## Any other server", "../backends/manual_test.go"},
	} {
		excerpt := listingAfter(t, readFile(t, manual+c.page), c.heading)
		file := readFile(t, c.file)
		if !strings.Contains(strings.ReplaceAll(file, "\t", ""), strings.ReplaceAll(excerpt, "\t", "")) {
			t.Errorf("%s lacks this listing of %s:\n%s", c.file, c.page, excerpt)
		}
	}
}

// listingAfter returns the first Go listing that follows these words.
func listingAfter(t *testing.T, page, words string) string {
	t.Helper()
	_, rest, _ := strings.Cut(page, words)
	_, rest, _ = strings.Cut(rest, "\n```go\n")
	code, _, found := strings.Cut(rest, "```\n")
	if !found {
		t.Fatalf("the page has no listing after %q", words)
	}
	return code
}

// One module has all stores and patterns, because it takes long to link a test.
func TestStoresAndPatterns(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "dedup.go", "dedup_test.go", "memory.go", "memory_test.go", "clock_test.go", "postgres.go", "postgres_test.go",
		"inbox.go", "inbox_test.go", "responses.go", "responses_test.go", "locks.go", "lease_test.go", "charge_test.go",
		"outbox.go", "outbox_test.go")
	s.useServersOfCaller()
	out, err := s.run("EFFECTONCE_OUT=runs go test -count=1 -v .")
	if lacksServer(out) {
		t.Skip(out)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, pattern := range []string{"TestProviderKey", "TestOutbox"} {
		if !strings.Contains(out, pattern+": pass, ") {
			t.Errorf("%s did not run:\n%s", pattern, out)
		}
	}
	for test, want := range map[string][]string{
		"TestDedup":     {"dedup: pass, "},
		"TestLease":     {"TestLease: pass, complete"},
		"TestMemory":    {"TestMemory: pass, ", "retention=by-itself"},
		"TestOwnClock":  {"TestOwnClock: pass, complete", "ran on a fake clock"},
		"TestInbox":     {"TestInbox: pass, ", `<th scope="row">Forever</th><td class="">a store that keeps each DONE message`},
		"TestPostgres":  {"TestPostgres: pass, ", "capabilities: Fencer"},
		"TestResponses": {"TestResponses: pass, complete, accepted risks: 2", "each replay was compared", "data older instead of waiting", "has the date in it", "clock=server", "those of go-redis were off"},
	} {
		_, printed, _ := strings.Cut(out, "=== RUN   "+test+"\n")
		printed, _, _ = strings.Cut(printed, "=== RUN   ")
		page := regexp.MustCompile(`file://(\S+)`).FindStringSubmatch(printed)
		if page == nil {
			t.Fatalf("%s names no page:\n%s", test, printed)
		}
		for _, text := range want {
			if !strings.Contains(printed+readFile(t, page[1]), text) {
				t.Errorf("%s and its page lack %q:\n%s", test, text, printed)
			}
		}
		// Servers are killed, but never one that the caller has named.
		own := strings.Contains(printed, "a private process")
		crashed := !regexp.MustCompile(`not tried: .*server crashes`).MatchString(printed)
		if own && !crashed || strings.Contains(printed, "(from EFFECTONCE_") && crashed {
			t.Errorf("%s: the server is the test's own: %v; it was killed: %v\n%s", test, own, crashed, printed)
		}
	}
}

// useServersOfCaller lets the module's tests use the same servers as this test. They fail without one; see lacksServer.
func (s *userModule) useServersOfCaller() {
	for _, name := range []string{"EFFECTONCE_BACKEND", "EFFECTONCE_POSTGRES_DSN", "EFFECTONCE_POSTGRES_IMAGE", "EFFECTONCE_REDIS_URL", "EFFECTONCE_REDIS_IMAGE",
		"EFFECTONCE_MARIADB_DSN", "EFFECTONCE_RABBITMQ_URL"} {
		s.env = append(s.env, name+"="+os.Getenv(name))
	}
}

// lacksServer reports whether a module's test has failed for a missing server that this run does not require.
func lacksServer(out string) bool {
	missing := regexp.MustCompile(`backend: no (\w+): `).FindStringSubmatch(out)
	return missing != nil && !strings.Contains(os.Getenv("EFFECTONCE_REQUIRE"), missing[1])
}

func TestPrintedCommandsReproduceFailure(t *testing.T) {
	testlevel.Long(t, "it compiles and runs listings in another module")
	s := newReadmeModule(t, "dedup.go", "dedup_test.go")
	s.breakStore()
	s.env = append(s.env, "CI=")
	first, err := s.run("go test -count=1 .")
	if err == nil {
		t.Fatalf("a store whose Complete deletes the record passed:\n%s", first)
	}
	s.reproduces(first, first, "run again:")
	folder := filepath.Dir(strings.TrimPrefix(printed(first, "report: "), "file://"))
	more := readFile(t, filepath.Join(folder, "commands.txt"))
	s.reproduces(first, more, "run again:")
	s.reproduces(first, more, "same seed:")
	s.reproduces(first, more, "judge again:")
	kept, err := filepath.Glob(filepath.Join(s.dir, "testdata", "effectonce", "TestDedup", "DoneStaysDone-*.txt"))
	if err != nil || len(kept) != 1 || !strings.Contains(first, "saved steps: testdata") {
		t.Errorf("kept %q, %v:\n%s", kept, err, first)
	}
	s.expect(printed(first, "run again:")+" -skip TestDedup", 1, "no tests to run")
}

// Go's test cache must notice a changed setting. It does so only for variables that the test has read with os.Getenv.
func TestChangedSettingBypassesTestCache(t *testing.T) {
	testlevel.Long(t, "it compiles and runs another module several times")
	s := newReadmeModule(t, "dedup.go", "dedup_test.go")
	s.write("cached_test.go", `package dedup

import (
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestCached(t *testing.T) { // ignores the verdict, because Go caches only tests that pass
	h := scenarios.Harness{Name: "dedup", Open: scenarios.Shared(func() model.Store {
		return adapters.From(New(), record)
	})}
	if _, err := scenarios.Explore(t.Context(), h, scenarios.Plans(1)); err != nil {
		t.Fatal(err)
	}
}
`)
	s.env = append(s.env, "EFFECTONCE_BUDGET=1s")
	s.mustBuild("go test -c -o cached.test .") // completes go.mod and go.sum
	s.age("go.mod", "go.sum")
	for _, c := range []struct {
		setting string
		cached  bool
	}{
		{"EFFECTONCE_SEED=1", false},
		{"EFFECTONCE_SEED=1", true}, // otherwise the other cases prove nothing
		{"EFFECTONCE_SEED=2", false},
		{"EFFECTONCE_SEED=1 EFFECTONCE_PLANS=2", false},
		{"EFFECTONCE_SEED=1", true},
	} {
		out, err := s.run(c.setting + " go test -run '^TestCached$' .")
		if err != nil {
			t.Fatalf("%s: %v\n%s", c.setting, err, out)
		}
		if cached := strings.Contains(out, "(cached)"); cached != c.cached {
			t.Errorf("%s: cached %v, want %v:\n%s", c.setting, cached, c.cached, out)
		}
	}
}
