package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/testrun"
	"github.com/effectonce/effectonce/checker"
)

const shopFolder = "runs/example.com/shop/"

// putSkip writes the skip of a test of example.com/shop.
func putSkip(t *testing.T, path string, s skip) {
	t.Helper()
	s.Format, s.Package = testrun.SkipFormat, "example.com/shop"
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	put(t, path, string(text))
}

// putRun writes a passed report of a test of example.com/shop.
func putRun(t *testing.T, folder, test, store string) {
	t.Helper()
	r := handled(test, "handler")
	r.Store = store
	r.Files = []string{filepath.Join(folder, reportFile)}
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	put(t, r.Files[0], string(text))
}

func wantGate(t *testing.T, args string, code outcome, says ...string) {
	t.Helper()
	var stdout, stderr strings.Builder
	if got := run(strings.Fields(allowPartial+" "+args), &stdout, &stderr); got != code {
		t.Errorf("gate %s: %s, want %s:\n%s%s", args, got, code, &stdout, &stderr)
	}
	for _, text := range says {
		if !strings.Contains(stdout.String()+stderr.String(), text) {
			t.Errorf("gate %s does not say %q:\n%s%s", args, text, &stdout, &stderr)
		}
	}
}

// inFolderWithSkip changes to a folder in which TestEmails has passed and TestOrders was skipped.
func inFolderWithSkip(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GITHUB_ACTIONS", "")
	putRun(t, shopFolder+"TestEmails/1", "TestEmails", "TestEmails")
	putSkip(t, shopFolder+"TestOrders/effectonce-skip.json", skip{Test: "TestOrders", Reason: "no postgres"})
}

func TestSkipIsRefusedByDefault(t *testing.T) {
	inFolderWithSkip(t)
	const named = "## Skipped tests\n\n- `TestOrders of example.com/shop`: `no postgres`\n"
	put(t, "gate.policy", "forbid-skips # all servers are installed\n")
	put(t, "wrong.policy", "forbid-skips no\n")
	put(t, "lax.policy", "allow-skips # no Redis on this runner\n")
	put(t, "other.policy", "min-plans 2\n")
	wantGate(t, "runs", unusable, named, "use -forbid-skips=false or the policy line allow-skips")
	wantGate(t, "-policy other.policy runs", unusable, "but -forbid-skips forbids that")
	wantGate(t, "-policy lax.policy runs", pass, named)
	wantGate(t, "-policy lax.policy -forbid-skips runs", unusable, "lax.policy:1 (allow-skips # no Redis on this runner), because the flag -forbid-skips")
	wantGate(t, "-forbid-skips=false runs", pass, named, "1 report read; 1 pass. Exit code 0. **Skipped tests: 1.**")
	wantGate(t, "runs "+shopFolder, unusable, "Skipped tests: 1.")
	wantGate(t, "-forbid-skips runs", unusable, named, "TestOrders of example.com/shop was skipped, but -forbid-skips forbids that")
	wantGate(t, "-forbid-skips "+shopFolder+"TestEmails", pass)
	wantGate(t, "-policy gate.policy runs", unusable, "but gate.policy:1 forbids that")
	wantGate(t, "-policy gate.policy -forbid-skips=false runs", pass, named)
	wantGate(t, "-policy wrong.policy runs", unusable, "wrong.policy:1: forbid-skips takes no value")
	wantGate(t, shopFolder+"TestOrders", unusable, named, "the folder has no report.json")
}

func TestViolationOutranksSkip(t *testing.T) {
	inFolderWithSkip(t)
	wantGate(t, "-forbid-skips runs "+writeReports(t, broken(t, "shop")), violated, "## Skipped tests")
}

func TestSkipSatisfiesNeitherRequireNorBaseline(t *testing.T) {
	inFolderWithSkip(t)
	putRun(t, "before/1", "TestOrders", "TestOrders")
	for range 2 {
		wantGate(t, "-forbid-skips=false -require TestOrders runs", unusable, "asks for one; its test was skipped")
		wantGate(t, "-forbid-skips=false -baseline before runs", pass, "TestOrders of example.com/shop: was skipped now")
		wantGate(t, "-forbid-skips=false -baseline before -fail-if-worse runs", inconclusive)
		putRun(t, shopFolder+"TestOrders/1", "TestOrders", "TestOrders") // the second round has an earlier report
	}
	wantGate(t, "-forbid-skips=false runs", pass, "pass, **skipped since**")
}

func TestSkipOutdatesOnlyReportsOfItsTest(t *testing.T) {
	inFolderWithSkip(t)
	putRun(t, shopFolder+"TestOrders_inbox/1", "TestOrders/inbox", "subtest")
	putRun(t, shopFolder+"TestOrdersLate/1", "TestOrdersLate", "longer")
	putRun(t, "other-job/example.com/shop/TestOrders/1", "TestOrders", "elsewhere")
	wantGate(t, "-forbid-skips=false -require subtest runs", unusable, "the report of an earlier run does not count")
	wantGate(t, "-forbid-skips=false -require longer,elsewhere runs other-job", pass)
}

func TestSkipOutdatesLinkToLatestRun(t *testing.T) {
	inFolderWithSkip(t)
	putRun(t, shopFolder+"TestOrders/1", "TestOrders", "TestOrders")
	if err := os.Symlink("example.com/shop/TestOrders/1", "runs/TestOrders"); err != nil {
		t.Skip(err)
	}
	wantGate(t, "-forbid-skips=false -require TestOrders runs/TestOrders", unusable, "its test was skipped")
	wantGate(t, "-forbid-skips=false -require TestOrders runs/TestOrders/report.json", unusable, "its test was skipped")
}

func TestSkippedShardOutdatesTheSum(t *testing.T) {
	t.Chdir(t.TempDir())
	ofOrders := func(r *checker.Report) { r.Store, r.Test, r.Package = "orders", "TestOrders", "example.com/shop" }
	for number, out := range []string{"runs/1/", "runs/2/"} {
		if err := os.CopyFS(out+"example.com/shop/TestOrders", os.DirFS(writeShards(t, shard(number+1, 2, ofOrders)))); err != nil {
			t.Fatal(err)
		}
	}
	wantGate(t, "-forbid-skips=false -require orders runs", pass)
	putSkip(t, "runs/2/example.com/shop/TestOrders/effectonce-skip-2-of-2.json", skip{Test: "TestOrders", Shard: "2/2"})
	wantGate(t, "-forbid-skips=false -require orders runs", unusable, "TestOrders of example.com/shop, shard 2/2")
}

func TestBrokenSkipFileIsUnusable(t *testing.T) {
	inFolderWithSkip(t)
	const path = shopFolder + "TestOrders/effectonce-skip.json"
	for text, says := range map[string]string{
		``:                                "not a skip file, or incomplete",
		`[1]`:                             "not a skip file, or incomplete",
		`{"skipped": 3}`:                  `the file has the format "", but this gate reads "effectonce skip 1"`,
		`{"format": "effectonce skip 2"}`: `the file has the format "effectonce skip 2"`,
		`{"format": "effectonce skip 1"}`: "the skip file names no test",
		`{"format": "effectonce skip 1", "test": "TestOrders", "more": 1}`: `not a skip file: json: unknown field "more"`,
	} {
		put(t, path, text)
		wantGate(t, "runs", unusable, filepath.FromSlash(path)+": "+says)
	}
}

func TestTextOfSkipStaysText(t *testing.T) {
	inFolderWithSkip(t)
	t.Setenv("GITHUB_ACTIONS", "true")
	putSkip(t, shopFolder+"TestOrders/effectonce-skip.json", skip{Test: "TestOrders/<b>`", Reason: "100 %\n::error::@all"})
	const (
		annotation = " title=effectonce%3A skipped::TestOrders/<b>` of example.com/shop: 100 %25\\n::error::@all\n"
		line       = "- <code>TestOrders&#47;&#60;b&#62;&#96; of example&#46;com&#47;shop</code>: <code>100 &#37;&#92;n&#58;&#58;error&#58;&#58;&#64;all</code>\n"
	)
	wantGate(t, "-forbid-skips=false runs", pass, "::warning"+annotation, line)
	wantGate(t, "runs", unusable, "::error"+annotation, line)
}
