package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

func TestBaselineShowsWhatGotWorse(t *testing.T) {
	place := checker.FaultPlace{Operation: model.Lookup, State: model.Done, Fault: "reply-lost", Request: 1}
	run := func(change func(*checker.Report)) checker.Report {
		r := passed("shop")
		r.Seconds, r.Coverage = 10, &checker.Coverage{Places: 10, Covered: 10}
		change(&r)
		return r
	}
	same := run(func(*checker.Report) {})
	for name, c := range map[string]struct {
		now  checker.Report
		says string // empty: nothing got worse
	}{
		"the same":      {same, ""},
		"a bit slower":  {run(func(r *checker.Report) { r.Seconds = 13 }), ""},
		"slower":        {run(func(r *checker.Report) { r.Seconds = 20 }), "120.0 plans a second instead of 240.0"},
		"another store": {passed("bank"), "`TestOfshop: has no report now`"},
		"situation":     {run(func(r *checker.Report) { r.Reached = nil }), `no plan reached "redelivery met DONE"; 2031 did before`},
		"invariant": {run(func(r *checker.Report) {
			r.Unchecked = []checker.UncheckedInvariant{{Invariant: model.StaleClaimRefused, Why: "no Fencer"}}
		}), "StaleClaimRefused is no longer checked: no Fencer"},
		"coverage": {run(func(r *checker.Report) {
			r.Coverage = &checker.Coverage{Places: 10, Covered: 9, Missing: []checker.FaultPlace{place}}
		}), "faults hit 90.0 % of the places instead of 100.0 %; not lookup on DONE, reply-lost"},
	} {
		t.Run(name, func(t *testing.T) {
			before, now := writeReports(t, same), writeReports(t, c.now)
			code, stdout, stderr := gate(t, now, "-baseline", before, ".")
			strict, _, _ := gate(t, now, "-baseline", before, "-fail-if-worse", ".")
			want, says := 4, c.says
			if says == "" {
				want, says = 0, "Nothing got worse since the baseline"
			}
			if code != 0 || strict != want || !strings.Contains(stdout, says) {
				t.Errorf("exit code %d, and %d with -fail-if-worse; want 0, %d and %q:\n%s%s", code, strict, want, says, stdout, stderr)
			}
		})
	}
}

func TestDeletedFailingTestIsWorse(t *testing.T) {
	failed := broken(t, "shop")
	failed.Test = passed("shop").Test
	before := writeReports(t, passed("bank"), failed)
	for want, now := range map[int]string{4: writeReports(t, passed("bank")), 0: writeReports(t, passed("bank"), passed("shop"))} {
		if code, stdout, _ := gate(t, now, "-baseline", before, "-fail-if-worse", "."); code != want {
			t.Errorf("exit code %d, want %d:\n%s", code, want, stdout)
		}
	}
}

// The first run of a campaign has nothing to compare with.
func TestMissingBaselineFailsOnlyIfAsked(t *testing.T) {
	dir := writeReports(t, passed("shop"))
	if err := os.Mkdir(filepath.Join(dir, "empty"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, baseline := range []string{"nowhere", "empty"} {
		code, stdout, _ := gate(t, dir, "-baseline", baseline, "Test0")
		strict, _, _ := gate(t, dir, "-baseline", baseline, "-fail-if-worse", "Test0")
		if code != 0 || strict != 2 || !strings.Contains(stdout, "## No comparison with the baseline\n\n- `"+baseline+": ") {
			t.Errorf("%s: exit code %d, and %d with -fail-if-worse; want 0 and 2:\n%s", baseline, code, strict, stdout)
		}
	}
	if code, _, stderr := gate(t, dir, "-fail-if-worse", "Test0"); code != 2 || !strings.Contains(stderr, "needs -baseline") {
		t.Errorf("exit code %d, want 2: %s", code, stderr)
	}
}

func TestBaselineComparesOnlyLikeWithLike(t *testing.T) {
	run := func(change func(*checker.Report)) checker.Report {
		r := passed("shop")
		r.Kit, r.Conditions, r.Seconds = "v1", "cores=2", 10
		r.Reached = map[string]int{"usual": 500, "rare": 3}
		change(&r)
		return r
	}
	for name, c := range map[string]struct {
		change func(*checker.Report)
		code   int
		says   string
	}{
		"another kit": {func(r *checker.Report) {
			r.Kit, r.Seconds, r.Reached = "v2", 100, nil
			r.Unchecked = []checker.UncheckedInvariant{{Invariant: model.StaleClaimRefused, Why: "no Fencer"}}
		}, 0, "because another version of the kit ran"},
		"another kit and a new risk": {func(r *checker.Report) {
			r.Kit, r.Accepted = "v2", []checker.AcceptedRisk{{Acceptance: model.Acceptance{Risk: model.LateWorker, Reason: "rare"}}}
		}, 4, "accepts the new risk LateWorker"},
		"other conditions":  {func(r *checker.Report) { r.Conditions, r.Seconds = "cores=1", 100 }, 0, "it ran with cores=2, and now with cores=1"},
		"a rare situation":  {func(r *checker.Report) { delete(r.Reached, "rare") }, 0, "Nothing got worse"},
		"a usual situation": {func(r *checker.Report) { delete(r.Reached, "usual") }, 4, `no plan reached "usual"`},
	} {
		before, now := writeReports(t, run(func(*checker.Report) {})), writeReports(t, run(c.change))
		code, stdout, stderr := gate(t, now, "-baseline", before, "-fail-if-worse", ".")
		if code != c.code || !strings.Contains(stdout, c.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", name, code, c.code, c.says, stdout, stderr)
		}
	}
}
