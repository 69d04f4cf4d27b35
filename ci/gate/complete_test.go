package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
)

func TestRuleDemandsCompletePass(t *testing.T) {
	boasting := passed("shop")
	boasting.Scope, boasting.Completeness = &checker.Scope{}, checker.Complete
	for want, r := range map[string]checker.Report{"is a partial pass": boasting, "does not show": passed("shop")} {
		dir := t.TempDir()
		text, _ := json.Marshal(r)
		for name, content := range map[string][]byte{"report.json": text, "gate.policy": []byte("complete # of each store\n"), "bad.policy": []byte("complete no\n")} {
			if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		for flags, code := range map[string]outcome{
			"": pass, "-complete": inconclusive, "-policy gate.policy": inconclusive, "-policy gate.policy -complete=false": pass, "-policy bad.policy": unusable,
		} {
			if got, out, _ := gate(t, dir, append(strings.Fields(flags), "report.json")...); got != int(code) || strings.Contains(out, want) != (code == inconclusive) {
				t.Errorf("%q: exit code %d, want %d\n%s", flags, got, code, out)
			}
		}
	}
}

func TestShardsTogetherAreComplete(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	if min(runtime.GOMAXPROCS(0), runtime.NumCPU()) < 2 {
		t.Skip("a pass in memory is partial on one core")
	}
	dir := t.TempDir()
	t.Setenv("EFFECTONCE_COMPLETE", "1")
	for _, shard := range []string{"1/2", "2/2"} {
		explore(t, dir, shard, 200, []scenarios.Tier{scenarios.Handwritten, scenarios.Stepped, scenarios.Concurrent, scenarios.Chaos})
	}
	if code, out, _ := gate(t, dir, "-complete", "."); code != 0 || !strings.Contains(out, "| pass, complete |") {
		t.Errorf("exit code %d\n%s", code, out)
	}
}
