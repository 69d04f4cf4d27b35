package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

const (
	shardsOfTest  = 8
	plansOfShard  = 60
	commitOfTests = "0123456789abcdef"
)

// explore runs the memory store's test with these plans, and leaves its report in out.
func explore(t *testing.T, out, shard string, plans int, tiers []scenarios.Tier) {
	t.Helper()
	t.Setenv("EFFECTONCE_SHARD", shard)
	t.Setenv("EFFECTONCE_COMMIT", commitOfTests)
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	h := scenarios.Harness{
		Name: "memory", Contract: memory.Contract(), Drop: spaces.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return spaces.Get(env.Namespace).Open(), nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).Effects(), nil
		},
	}
	exploreStore(t, h, scenarios.Seed(7), scenarios.Plans(plans), scenarios.Out(out), scenarios.Budget(time.Minute), scenarios.Only(tiers...))
}

func exploreStore(t *testing.T, h scenarios.Harness, options ...scenarios.Option) checker.Report {
	t.Helper()
	r, err := scenarios.Explore(t.Context(), h, options...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// The first shard plays the scenes, which are the same in every run. Every shard begins with the one in which nothing goes wrong,
// and it must not count again.
func TestScenesOfHandlerCountOnce(t *testing.T) {
	t.Setenv("EFFECTONCE_SHARD", "2/2")
	t.Setenv("EFFECTONCE_COMMIT", commitOfTests)
	var mu sync.Mutex
	done := map[string]bool{}
	handle := func(ctx context.Context, m scenarios.Message) error {
		mu.Lock()
		defer mu.Unlock()
		if done[m.ID] {
			return nil
		}
		err := m.Apply(ctx)
		done[m.ID] = err == nil
		return err
	}
	r := exploreStore(t, scenarios.Harness{Name: "shop", OpenHandler: func(context.Context, scenarios.Env) (scenarios.Handler, error) { return handle, nil }}, scenarios.Seed(7), scenarios.Plans(3))
	if r.Verdict == checker.Violated || r.Counts.Plans != 3 || len(r.HandWritten) > 0 || len(r.PlanHashes) != r.Counts.Distinct {
		t.Errorf("%s, %d plans, %q, %d hashes; want 3 random plans\n%s", r.Verdict, r.Counts.Plans, r.HandWritten, len(r.PlanHashes), r.Explain())
	}
}

func TestAllShardsEqualOneRun(t *testing.T) {
	for name, c := range map[string]struct {
		tiers   []scenarios.Tier
		without []string // fields of the report that differ from run to run
	}{
		"random plans": {[]scenarios.Tier{scenarios.Stepped}, []string{"Conditions", "Files", "Seconds"}},
		// One hand-written plan has workers that run at once.
		"hand-written plans": {[]scenarios.Tier{scenarios.Handwritten, scenarios.Stepped}, []string{"Conditions", "Files", "Seconds", "Counts", "Effects"}},
	} {
		t.Run(name, func(t *testing.T) {
			together, apart := t.TempDir(), t.TempDir()
			explore(t, together, "", shardsOfTest*plansOfShard, c.tiers)
			for n := 1; n <= shardsOfTest; n++ {
				explore(t, filepath.Join(apart, fmt.Sprintf("machine-%d", n)), fmt.Sprintf("%d/%d", n, shardsOfTest), plansOfShard, c.tiers)
			}
			one, all := onlyReport(t, together), onlyReport(t, apart)
			if one.Verdict != checker.Pass || one.Counts.Plans != all.Counts.Plans || one.Counts.Distinct != all.Counts.Distinct {
				t.Errorf("%s: %s; %+v and %+v", one.Verdict, one.Limit, one.Counts, all.Counts)
			}
			for field := range reflect.TypeFor[checker.Report]().Fields() {
				if field.Name == "Notes" { // no file has them
					continue
				}
				a, b := reflect.ValueOf(one).FieldByIndex(field.Index).Interface(), reflect.ValueOf(all).FieldByIndex(field.Index).Interface()
				if !slices.Contains(c.without, field.Name) && !reflect.DeepEqual(a, b) {
					t.Errorf("%s: one run has\n%+v\nand the sum of all shards\n%+v", field.Name, a, b)
				}
			}
		})
	}
}

// A test with hand-written plans only has nothing to run in the other shards. It must not fail there.
func TestShardsOfHandwrittenPlans(t *testing.T) {
	dir := t.TempDir()
	for _, shard := range []string{"1/2", "2/2"} {
		explore(t, dir, shard, 1, []scenarios.Tier{scenarios.Handwritten})
	}
	if r := onlyReport(t, dir); r.Verdict != checker.Pass || len(r.HandWritten) == 0 {
		t.Errorf("%s: %s; hand-written plans %q", r.Verdict, r.Limit, r.HandWritten)
	}
}

// onlyReport is what the gate judges after it has added up all shards in a folder.
func onlyReport(t *testing.T, dir string) checker.Report {
	t.Helper()
	all := mergeShards(readReports([]string{dir}))
	if len(all) != 1 || all[0].err != nil {
		t.Fatalf("%d reports, want one: %+v", len(all), all)
	}
	return all[0].report
}

// shard is the report of one machine.
func shard(number, of int, change ...func(*checker.Report)) checker.Report {
	r := passed("shop")
	r.Shard, r.Commit = fmt.Sprintf("%d/%d", number, of), commitOfTests
	r.Counts.Distinct = 2
	for _, c := range change {
		c(&r)
	}
	return r
}

func writeShards(t *testing.T, reports ...checker.Report) string {
	t.Helper()
	dir := writeReports(t, reports...)
	for i := range reports {
		put(t, filepath.Join(dir, fmt.Sprintf("Test%d", i), hashesFile), checker.PrintHashes([]uint64{uint64(i), uint64(i) + 1}))
	}
	return dir
}

func TestShardsThatDoNotFitAreRefused(t *testing.T) {
	other := func(r *checker.Report) { r.Commit = "fedcba9876543210" }
	reseeded := func(r *checker.Report) { r.Seed = 8 }
	for name, c := range map[string]struct {
		shards []checker.Report
		code   int
		says   string
	}{
		"complete":       {[]checker.Report{shard(2, 2), shard(1, 2)}, 0, "| `TestOfshop`, 2 shards | pass | 4800 (3) |"},
		"missing":        {[]checker.Report{shard(1, 4), shard(3, 4)}, 2, "of 4 shards, these have no report: 2, 4; run each of them again, the first one with EFFECTONCE_SHARD=2/4 EFFECTONCE_SEED=7"},
		"twice":          {[]checker.Report{shard(1, 2), shard(2, 2), shard(2, 2)}, 2, "are both shard 2/2"},
		"another commit": {[]checker.Report{shard(1, 2), shard(2, 2, other)}, 2, "tests the commit fedcba9876543210, but Test0/report.json tests 0123456789abcdef"},
		"another seed":   {[]checker.Report{shard(1, 2), shard(2, 2, reseeded)}, 2, "has the seed 8, but Test0/report.json has 7"},
		"another number": {[]checker.Report{shard(1, 2), shard(2, 3)}, 2, "is one of 3 shards, but Test0/report.json is one of 2"},
		"no shard":       {[]checker.Report{shard(1, 2, func(r *checker.Report) { r.Shard = "0/2" })}, 2, `the shard is "0/2"`},
	} {
		t.Run(name, func(t *testing.T) {
			code, stdout, stderr := gate(t, writeShards(t, c.shards...), ".")
			if code != c.code || !strings.Contains(stdout, c.says) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, c.code, c.says, stdout, stderr)
			}
		})
	}
}

func TestShardWithoutItsPlansIsRefused(t *testing.T) {
	dir := writeShards(t, shard(1, 1))
	if err := os.Remove(filepath.Join(dir, "Test0", hashesFile)); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := gate(t, dir, "."); code != 2 || !strings.Contains(stderr, "keep the whole folder") {
		t.Errorf("exit code %d, want 2: %s", code, stderr)
	}
}

func TestVerdictOfAllShards(t *testing.T) {
	missed := func(name string) func(*checker.Report) {
		return func(r *checker.Report) {
			r.Verdict, r.Limit, r.OnlyMissed, r.MissedSituations = checker.Inconclusive, "too little happened", true, []string{name}
		}
	}
	bad := broken(t, "shop")
	bad.Test, bad.Seed = "TestOfshop", 7
	bad.Shard, bad.Commit = "2/2", commitOfTests
	for name, c := range map[string]struct {
		second checker.Report
		code   int
		says   string
	}{
		"another shard reached it": {shard(2, 2, missed("redelivery met DONE")), 0, "# effectonce: pass"},
		"no shard reached it":      {shard(2, 2, missed("prune removed")), 4, "INCONCLUSIVE (not a violation): shard 2/2: too little happened"},
		"one shard is violated":    {bad, 1, "## Violated: `shop` in `TestOfshop`, shard `2/2`"},
	} {
		t.Run(name, func(t *testing.T) {
			code, stdout, stderr := gate(t, writeShards(t, shard(1, 2), c.second), ".")
			if code != c.code || !strings.Contains(stdout, c.says) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, c.code, c.says, stdout, stderr)
			}
		})
	}
}
