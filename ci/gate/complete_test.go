package main

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
)

// storedRuns has real reports of the releases.
const storedRuns = "../releases/testdata"

func TestPartialPassIsRefusedByDefault(t *testing.T) {
	boasting := passed("shop")
	boasting.Scope = &checker.Scope{}
	boasting.Completeness = checker.Complete
	allowing := boasting
	allowing.Stated = []checker.StatedFact{{Name: checker.AllowPartial, Line: "AllowPartial()"}}
	for name, c := range map[string]struct {
		report checker.Report
		says   string
	}{
		"partial":      {boasting, "is a partial pass"},
		"AllowPartial": {allowing, "is a partial pass"},
		"no scope":     {passed("shop"), "does not show"},
	} {
		dir := writeReports(t, c.report)
		put(t, filepath.Join(dir, "strict"), "complete # of each store\n")
		put(t, filepath.Join(dir, "lax"), "allow-partial # one core\n")
		put(t, filepath.Join(dir, "other"), "allow-skips\n")
		for flags, want := range map[string]outcome{
			"":                               inconclusive,
			"-complete":                      inconclusive,
			"-min-plans 0":                   inconclusive,
			"-policy strict":                 inconclusive,
			"-policy other":                  inconclusive,
			"-policy lax -complete":          inconclusive,
			"-complete=false":                pass,
			"-policy lax":                    pass,
			"-policy strict -complete=false": pass,
			"-policy other -complete=false":  pass,
		} {
			code, out, _ := strictGate(t, dir, strings.Fields(flags+" .")...)
			isExplained := strings.Contains(out, c.says) && strings.Contains(out, "use -complete=false or the policy line allow-partial")
			if code != int(want) || isExplained != (want == inconclusive) {
				t.Errorf("%s, %q: exit code %d, want %d\n%s", name, flags, code, want, out)
			}
		}
	}
}

func TestRealPassesWithoutFlags(t *testing.T) {
	for args, want := range map[string]outcome{
		"d9c26a98/claims d9c26a98/middleware": pass,
		"d9c26a98/silent":                     inconclusive,
		"2a45bca/pass":                        inconclusive, // its shards have no scope
		"57d6024a/skips":                      unusable,

		// The rules do not apply to a baseline.
		"-baseline d9c26a98/silent d9c26a98/claims": pass,
		"-baseline 57d6024a/skips d9c26a98/claims":  pass,
	} {
		code, out, _ := strictGate(t, storedRuns, strings.Fields(args)...)
		if code != int(want) {
			t.Errorf("gate %s: exit code %d, want %d\n%s", args, code, want, out)
		}
	}
}

func TestShardsTogetherAreComplete(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of stores")
	if min(runtime.GOMAXPROCS(0), runtime.NumCPU()) < 2 {
		t.Skip("a pass in memory is partial on one core")
	}
	dir := t.TempDir()
	t.Setenv("EFFECTONCE_COMPLETE", "1")
	for _, shard := range []string{"1/2", "2/2"} {
		explore(t, dir, shard, 200, []scenarios.Tier{scenarios.Handwritten, scenarios.Stepped, scenarios.Concurrent, scenarios.Chaos})
	}
	if code, out, _ := strictGate(t, dir, "."); code != 0 || !strings.Contains(out, "| pass, complete |") {
		t.Errorf("exit code %d\n%s", code, out)
	}
}
