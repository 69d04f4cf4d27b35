package keptplan_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// Package kafkatest has the same test for a consume loop.
func TestFailingPlanIsKept(t *testing.T) {
	testlevel.Long(t, "it runs tests in child processes")
	for _, c := range []struct{ kind, only, file, showed string }{
		{"store", "", "DoneStaysDone-", "# DOUBLED: When "},
		{"store", "concurrent", "DoneStaysDone-", "# DOUBLED: When "},
		{"handler", "", "AtMostOneEffect-", "# DOUBLED: When the message came twice, "},
		{"handler", "concurrent", "AtMostOneEffect-", "# DOUBLED: When "},
	} {
		t.Run(c.kind+" "+c.only, func(t *testing.T) {
			t.Parallel()
			dir, only := t.TempDir(), "EFFECTONCE_ONLY="+c.only
			first, _ := testOfUser(t, dir, "broken "+c.kind, only)
			kept := keptIn(t, dir)
			if len(kept) != 1 {
				t.Fatalf("%d files, want one:\n%s", len(kept), first)
			}
			for file, text := range kept {
				if !strings.HasPrefix(file, filepath.Join("testdata", "effectonce", "TestOfUser", c.file)) || !strings.HasPrefix(text, c.showed) {
					t.Errorf("%s begins with %.80q", file, text)
				}
				if !strings.Contains(first, " saved steps: "+file+"\n") || !strings.Contains(first, "Each run now begins with them") {
					t.Errorf("the failure does not name %s:\n%s", file, first)
				}
				if second, _ := testOfUser(t, dir, "broken "+c.kind, only); !strings.Contains(second, " saved steps: "+file+"\n") || !strings.Contains(second, "An earlier run has saved them") {
					t.Errorf("the second run does not fail at %s:\n%s", file, second)
				}
				if again, passed := testOfUser(t, dir, "broken "+c.kind, "EFFECTONCE_PLAN="+file); passed || !strings.Contains(again, " saved steps: "+file) {
					t.Errorf("EFFECTONCE_PLAN does not take the file:\n%s", again)
				}
			}
			if out, passed := testOfUser(t, dir, "right "+c.kind); !passed {
				t.Errorf("the corrected code does not pass:\n%s", out)
			}
			if n := len(keptIn(t, dir)); n != 1 {
				t.Errorf("%d files in the end, want the first one", n)
			}
		})
	}
}

const (
	oneClaim = `effectonce plan 1; worker w1 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=30s; end 1`
	twice    = `effectonce plan 1; worker w1 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=30s; w1 complete k1; w1 begin k1 lease=30s; `
)

func TestKeepSettings(t *testing.T) {
	for _, c := range []struct {
		settings []string
		files    int
		printed  string
	}{
		{[]string{"CI=true"}, 0, "saved steps: no, because this is CI; "},
		{[]string{"CI=true", "EFFECTONCE_KEEP=1"}, 1, "saved steps: testdata"},
		{[]string{"CI=false"}, 1, "saved steps: testdata"},
		{[]string{"EFFECTONCE_KEEP=0"}, 0, "saved steps: no, because EFFECTONCE_KEEP is 0"},
		{[]string{"EFFECTONCE_KEEP=no"}, 0, `EFFECTONCE_KEEP is "no"; it must be 0 or 1`},
		{[]string{"EFFECTONCE_PLAN=" + twice + "end 3"}, 1, "saved steps: testdata"}, // pasted from the log of a CI run
	} {
		t.Run(strings.Join(c.settings, " "), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			out, passed := testOfUser(t, dir, "broken store", c.settings...)
			if n := len(keptIn(t, dir)); passed || n != c.files || !strings.Contains(out, c.printed) {
				t.Errorf("%d files, want %d and %q:\n%s", n, c.files, c.printed, out)
			}
		})
	}
}

func TestKeptPlansAreReadInCI(t *testing.T) {
	dir := t.TempDir()
	file := write(t, dir, "found.txt", "# found by hand\r\n# on Windows\r\n"+twice+"end 3\r\n")
	if out, _ := testOfUser(t, dir, "broken store", "CI=true"); !strings.Contains(out, " saved steps: "+file+"\n") || !strings.Contains(out, "An earlier run") {
		t.Errorf("the run does not begin with %s:\n%s", file, out)
	}
}

func TestLongKeptPlanShrinks(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "long.txt", twice+strings.Repeat("clock by=1s; ", 30)+"end 33")
	out, _ := testOfUser(t, dir, "broken store", "CI=true") // there the command has the plan
	if !strings.Contains(out, "long.txt") || !strings.Contains(out, "effectonce plan 1") || strings.Contains(out, "clock by=1s") {
		t.Errorf("the plan has not shrunk:\n%s", out)
	}
}

// The plans have the same message, and leave it claimed.
func TestKeptPlansDoNotDisturbEachOther(t *testing.T) {
	testlevel.CI(t, "it runs tests in child processes")
	dir := t.TempDir()
	for lease := range 20 {
		text := fmt.Sprintf(`effectonce plan 1; worker w1 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=%dh0m0s; end 1`, lease+1)
		write(t, dir, fmt.Sprintf("stepped-%d.txt", lease), text)
		write(t, dir, fmt.Sprintf("concurrent-%d.txt", lease), strings.Replace(text, "; ", "; tier concurrent; ", 1))
	}
	if out, passed := testOfUser(t, dir, "right store"); !passed || !strings.Contains(out, "kept plans that passed: 40") {
		t.Error(out)
	}
}

// Such a plan would do nothing, and pass.
func TestUselessKeptPlanIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ harness, text, want string }{
		"cut":                       {"right store", "# a comment\n" + strings.ReplaceAll(oneClaim, "; ", "\n")[:60], "line 5: the plan is cut short"},
		"unknown step":              {"right handler", strings.Replace(oneClaim, "begin", "start", 1), `line 4: unknown step "start"; correct the file, or delete it`},
		"of a handler":              {"right store", "effectonce plan 1\ntier handler\nend 0", `line 2, "tier handler": this test has a store; delete the file, or move it`},
		"of a store":                {"right handler", oneClaim, `line 1, "effectonce plan 1": its tier is stepped, and this test needs the tier handler`},
		"of a store without claims": {"right consumer", strings.ReplaceAll(oneClaim, "; ", "\n"), `line 4, "w1 begin k1 lease=30s": the store has no such operation`},
		"of a broker for another store": {"right consumer", "effectonce plan 1\ntier chaos\nworker w1 zone=0\nkey k1 \"orders\" \"m1\"\n" +
			"chaos class=none lease=30s ack-timeout=30s tick=10s rounds=7 dead-after=0 partitions=0\neffect k1 committed\nend 0", `line 6, "effect k1 committed": the store has no such effect`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := write(t, dir, "found.txt", c.text)
			out, passed := testOfUser(t, dir, c.harness)
			if passed || !strings.Contains(out, file) || !strings.Contains(out, c.want) {
				t.Errorf("want an error with %s and %q:\n%s", file, c.want, out)
			}
			if keptIn(t, dir)[file] != c.text {
				t.Error("the file has changed")
			}
		})
	}
}

// The folder cannot be made, not even by root, because a file has its name.
func TestFolderThatCannotBeWritten(t *testing.T) {
	testlevel.CI(t, "it runs tests in child processes")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "testdata"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	out, _ := testOfUser(t, dir, "broken store")
	if !strings.Contains(out, "violated invariant DoneStaysDone") || !strings.Contains(out, "saved steps: no, because the file cannot be written: mkdir testdata") {
		t.Error(out)
	}
	if out, passed := testOfUser(t, dir, "right store"); !passed {
		t.Error(out)
	}
}

// The kit's own tests explore broken stores, too.
func TestOnlyTestKeepsPlans(t *testing.T) {
	testlevel.CI(t, "it runs a whole self-check")
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("CI", "")
	r, err := scenarios.Explore(t.Context(), testharness.Broken(flawed.DoneForgotten))
	if err != nil || r.Verdict != checker.Violated || r.Kept != "" {
		t.Errorf("%s, kept in %q, %v", r.Verdict, r.Kept, err)
	}
	scenarios.SelfCheck(t, testharness.Broken(flawed.None))
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%v, %v", left, err)
	}
}
