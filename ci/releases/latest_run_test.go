package releases_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
)

// exploreInto runs a store that fails at once, and checks that OUT/folder has the files of this run.
func exploreInto(t *testing.T, out, name, folder string, seed uint64) {
	t.Helper()
	h := forgetfulHarness()
	h.Name = name
	r, err := scenarios.Explore(t.Context(), h, scenarios.Out(out), scenarios.Seed(seed), scenarios.Only(scenarios.Stepped))
	must(t, err)
	text, err := os.ReadFile(filepath.Join(out, folder, "report.json"))
	must(t, err)
	var found checker.Report
	must(t, json.Unmarshal(text, &found))
	history, err := os.ReadFile(filepath.Join(out, folder, "history.txt"))
	if err != nil || found.Seed != seed || found.Verdict != checker.Violated || string(history) != r.History {
		t.Errorf("%s has seed %d, verdict %s and the history %q: %v", folder, found.Seed, found.Verdict, history, err)
	}
}

func TestLatestRunIsAtItsOldPath(t *testing.T) {
	testlevel.CI(t, "it builds the gate")
	t.Setenv("EFFECTONCE_SEED", "") // it would override the seeds that tell the runs apart
	out := t.TempDir()
	exploreInto(t, out, "my store", "my_store", 1)
	exploreInto(t, out, "my store", "my_store", 2)
	reports := 0
	must(t, filepath.WalkDir(out, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "report.json" {
			reports++
		}
		return err
	}))
	if reports != 2 {
		t.Errorf("a search finds %d reports of 2 runs", reports)
	}
	exploreInto(t, out, "my store/after its parent", "my_store/after_its_parent", 3)
	exploreInto(t, out, "shop/before its parent", "shop/before_its_parent", 4)

	uploaded := filepath.Join(t.TempDir(), "runs") // an upload replaces links by copies
	if text, err := exec.CommandContext(t.Context(), "cp", "-RL", out, uploaded).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	must(t, os.WriteFile(filepath.Join(uploaded, "my_store", "plan.txt"), []byte("of another upload"), 0o644))
	gate := buildGate(t)
	for _, folders := range [][]string{{out}, {uploaded}, {filepath.Join(out, "my_store"), out}} {
		if summary, _ := exec.CommandContext(t.Context(), gate, folders...).Output(); !strings.Contains(string(summary), "4 reports read; 4 violated. Exit") {
			t.Errorf("gate %s:\n%s", folders, summary)
		}
	}
}

func TestOldPathOverwritesNothing(t *testing.T) {
	parent := t.TempDir()
	out, own := filepath.Join(parent, "runs"), filepath.Join(parent, "runs", "forgetful", "report.json")
	must(t, os.MkdirAll(filepath.Dir(own), 0o755))
	must(t, os.WriteFile(own, []byte("mine"), 0o644))
	for _, name := range []string{"forgetful", "../outside"} {
		h := forgetfulHarness()
		h.Name = name
		_, err := scenarios.Explore(t.Context(), h, scenarios.Out(out), scenarios.Only(scenarios.Stepped))
		must(t, err)
	}
	if text, err := os.ReadFile(own); string(text) != "mine" {
		t.Errorf("the file became %q: %v", text, err)
	}
	for dir, want := range map[string]int{parent: 1, filepath.Dir(own): 1} {
		if entries, err := os.ReadDir(dir); len(entries) != want {
			t.Errorf("%s has %v: %v", dir, entries, err)
		}
	}
}
